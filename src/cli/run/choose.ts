/** Picks the container whose variables and files the command gets. */
import { sanitize } from '../../shared/base/sanitize.ts';
import { allContainers } from '../../shared/kube/containers.ts';
import type { CheckedWorkload } from '../common/lint/checked-workload.ts';
import { checkWorkloads } from '../common/lint/workloads.ts';
import { InputError } from '../common/manifests/input-error.ts';
import type { ManifestObject } from '../common/manifests/shapes.ts';
import { ourContainer } from '../common/model/our-container.ts';
import type { Target } from '../common/model/target.ts';
import { namesSecretFromVault } from '../common/model/workloads.ts';
import { isTestHook } from '../common/references/mentions.ts';
import { type App, appsOf } from './app.ts';
import { refuseCopies, sourceOf } from './copies.ts';
import {
  accessFileWriter,
  type RealSecrets,
  realSecretsIn,
  usesRealSecret,
} from './real-secrets.ts';
import { flagFor, type Invocation } from './refusal.ts';
import { isCiphertext } from './unusable.ts';

export interface Choice {
  /** `NAME`, `KIND/NAME`, or the title that `check` prints. */
  readonly workload?: string | undefined;
  readonly container?: string | undefined;
}

export interface ChosenApp extends App {
  /** The file, kustomization or chart that has the workload. */
  readonly source: string;
}

/** @throws InputError */
export function chooseApp(
  all: readonly ManifestObject[],
  options: Choice & Target,
  invocation?: Invocation,
): ChosenApp {
  // Identical copies are checked once, in the position of the first, but a chart's last rendering must count.
  const workloads = checkWorkloads(all, options).toSorted(
    (a, b) => all.indexOf(a.original) - all.indexOf(b.original),
  );
  const writers = lastOfEach(workloads.filter(({ entries }) => entries));
  const byNamespace = new Map<string, RealSecrets>();
  const secretsOf = ({ workload: { namespace } }: CheckedWorkload) =>
    byNamespace.getOrInsertComputed(namespace, () =>
      realSecretsIn(namespace, [...writers, accessFileWriter(options, namespace)]),
    );
  const getsSecrets = (one: CheckedWorkload) => isServed(one, secretsOf(one));
  const checked = chooseWorkload(workloads, getsSecrets, options.workload);
  const source = sanitize(sourceOf(checked.original), [], Infinity);
  const isUsable = (one: CheckedWorkload) => !!one.entries || getsSecrets(one);
  refuseCopies(checked, { all, workloads, namespace: options.namespace, isUsable }, invocation);
  try {
    return { ...chooseContainer(checked, all, secretsOf(checked), options), source };
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    throw new InputError(`${error.message}\nThe workload is from ${source}.`);
  }
}

function chooseContainer(
  checked: CheckedWorkload,
  all: readonly ManifestObject[],
  realSecrets: RealSecrets,
  options: Choice & Target,
): App {
  const { namespace, pod } = checked.workload;
  const objects = all.filter(
    ({ metadata }) =>
      (metadata?.namespace ?? options.namespace) === namespace ||
      isCiphertext(String(metadata?.name)),
  );
  const readsVault = ({ container, fileMounts, references }: App) =>
    fileMounts.length > 0 ||
    [...(references?.env ?? []), ...(references?.readers ?? [])].some(
      (one) => one.container === container.name,
    );
  return chooseOne('container', options.container, {
    candidates: appsOf(checked, all, { objects, realSecrets }).filter(
      (app) => readsVault(app) || usesRealSecret(app.container, app.volumes, realSecrets),
    ),
    namesOf: ({ container }) => [container.name],
    preferences: [readsVault, ({ container }) => !pod.spec?.initContainers?.includes(container)],
    ifNone: ourContainer(pod)
      ? `${checked.title}: its init container delivers only a Vault credential, which run can't create. Start the app directly, with your own token`
      : `${checked.title}: it gets nothing from Vault: kubernetes-vault check says why`,
  });
}

function chooseWorkload(
  workloads: readonly CheckedWorkload[],
  getsSecrets: (one: CheckedWorkload) => boolean,
  wanted: string | undefined,
): CheckedWorkload {
  return chooseOne('workload', wanted, {
    candidates: lastOfEach(
      workloads.filter(
        (one) => !one.entries && (getsSecrets(one) || ourContainer(one.workload.pod)),
      ),
    ),
    namesOf: ({ title }) => [
      title.replace(/^.*?\//, ''),
      title.replace(/^([^ ]*) .*?\//, '$1/'),
      title,
    ],
    preferences:
      wanted === undefined
        ? [getsSecrets, (one) => !isTestHook(one.workload.object)]
        : [isInjected],
    ifNone: workloads.some(({ entries }) => entries)
      ? "no workload uses a Secret that a VaultSecret or writer creates in its namespace: add the app's manifest, or specify its namespace with -n"
      : "no workload asks for secrets: kubernetes-vault check says why. If the app uses a real Secret, add its VaultSecret, or its writer's manifests, to the input",
  });
}

function isInjected({ isListed, files, workload }: CheckedWorkload): boolean {
  return isListed || files.length > 0 || namesSecretFromVault(workload.pod);
}

function isServed(checked: CheckedWorkload, known: RealSecrets): boolean {
  if (isInjected(checked)) return true;
  const { pod } = checked.workload;
  return allContainers(pod.spec).some((one) => usesRealSecret(one, pod.spec?.volumes ?? [], known));
}

/** A chart's workloads are there once for each rendering. `refuseCopies` deals with copies from different sources. */
function lastOfEach(workloads: readonly CheckedWorkload[]): CheckedWorkload[] {
  return [...new Map(workloads.map((one) => [one.title, one])).values()];
}

interface Candidates<T> {
  readonly candidates: readonly T[];
  /** The shortest name comes first. */
  readonly namesOf: (candidate: T) => readonly string[];
  /** Each narrows the choice, unless nothing would remain. If one candidate is left, the user needn't choose. */
  readonly preferences: readonly ((candidate: T) => boolean)[];
  readonly ifNone: string;
}

function chooseOne<T>(
  flag: keyof Choice,
  wanted: string | undefined,
  { candidates, namesOf, preferences, ifNone }: Candidates<T>,
): T {
  if (candidates.length === 0) throw new InputError(ifNone);
  const named = (name: string) =>
    candidates.filter((one) =>
      namesOf(one).some((other) => String(other).toLowerCase() === String(name).toLowerCase()),
    );
  const [first, ...others] = preferences.reduce(
    (left, isPreferred) => (left.some(isPreferred) ? left.filter(isPreferred) : left),
    wanted === undefined ? candidates : named(wanted),
  );
  if (first !== undefined && others.length === 0) return first;
  const flags = candidates
    .map((one) => namesOf(one).find((name) => named(name).length === 1) ?? '')
    .map((name) => `  ${flagFor(`--${flag}`, String(name))}`);
  throw new InputError([`which ${flag}? These get secrets from Vault:`, ...flags].join('\n'));
}
