/** Finds the paths that an app reads, by itself or through a real Secret, and how a change reaches it. */
import { basename } from 'node:path/posix';
import type { PlannedFile } from '../../../pod/secrets/plan/planned-file.ts';
import {
  inFolder,
  namesVersion,
  requestFor,
  type SecretRequest,
} from '../../../pod/secrets/read/request.ts';
import { possibleRequests } from '../../../pod/secrets/template/named-fields.ts';
import { parseBoolean } from '../../../shared/base/user-text.ts';
import { allContainers } from '../../../shared/kube/containers.ts';
import { ANNOTATION, annotationsAskingFor } from '../../../shared/wire/annotations.ts';
import type { Pod } from '../../../shared/wire/kubernetes.ts';
import { type Entry, LIST_KEY } from '../../../writer/list.ts';
import { inOwnNamespace } from '../../../writer/restored-entry.ts';
import { parseSources } from '../../../writer/sources.ts';
import { restoreReferences } from '../admission/restore-references.ts';
import { ourContainer } from '../model/our-container.ts';
import { annotationsOf } from '../model/workloads.ts';
import type { App, Cluster } from './cluster.ts';
import {
  AGENT,
  asksAgent,
  folderAt,
  type Home,
  hasSubPath,
  type NamedSecret,
  planApp,
  referencesOf,
  secretsNamedBy,
  settingOf,
} from './plan-app.ts';
import type { RealSecret } from './real-secrets.ts';

export interface Read {
  /** Undefined if the path is unknown, as when a template computes it. */
  readonly request: SecretRequest | undefined;
  /** Why the path is unknown, or why a change may never arrive. */
  readonly problem?: string | undefined;
  readonly as: NamedSecret['as'] | 'writer';
  /** The real Secret that is written or used, as `NAMESPACE/NAME`. */
  readonly secret?: string;
  /** The name by which the pod refers to the Secret, which may be real or virtual. */
  readonly secretName?: string | undefined;
  readonly change: 'in-place' | 'rollout' | 'restart' | 'new-pod' | 'release' | 'never';
}

/** An app, or a real Secret that stands in for a writer that wasn't found. */
export type Reader = Pick<App, 'owner' | 'pod' | 'isTemplate'>;

interface ReadsDeps {
  readonly cluster: Cluster;
  readonly homeOf: (app: App) => Home;
  readonly unresolved: (app: App, why: string) => void;
}

/** A request from which a real Secret is made. */
interface Written extends Pick<Read, 'request' | 'problem'> {
  /** `NAMESPACE/NAME`. */
  readonly secret: string;
  /** Undefined if the request may fill any key. */
  readonly key?: string | undefined;
}

const LOGIN_ANNOTATIONS = annotationsAskingFor('login');

/** Changes the pods: they get back the references to Secrets that the admission policy has rewritten. */
export function findReads(deps: ReadsDeps): (readonly [Reader, Read[]])[] {
  const apps = deps.cluster.apps.map((app) => ({ app, written: writtenBy(app, deps) }));
  // An entry tells more than a Secret's annotation: the keys, the versions, and the paths in every branch of a template.
  const inEntries = new Set(
    apps.flatMap(({ written = [] }) => written.map(({ secret }) => secret)),
  );
  const others = deps.cluster.secrets
    .filter(({ namespace, name }) => !inEntries.has(`${namespace}/${name}`))
    .map((one) => ({ reader: standInFor(one), written: recordedOn(one) }));
  const realSecrets = Map.groupBy(
    [...apps, ...others].flatMap(({ written }) => written ?? []),
    ({ secret }) => secret,
  );
  const asWriter = (source: Written): Read => readOf(source, 'writer', 'in-place');
  return [
    ...apps.map(
      ({ app, written }) =>
        [app, written?.map(asWriter) ?? readsOf(app, realSecrets, deps)] as const,
    ),
    ...others.map(({ reader, written }) => [reader, written.map(asWriter)] as const),
  ];
}

function standInFor({ namespace, name }: RealSecret): Reader {
  return { owner: { namespace, kind: 'Secret', name }, pod: {}, isTemplate: true };
}

function recordedOn({ namespace, name, paths, hasWriterElsewhere }: RealSecret): Written[] {
  const secret = `${namespace}/${name}`;
  if (paths === undefined) {
    const problem = `the Secret ${secret} doesn't show its paths until a writer updates it`;
    return [{ secret, request: undefined, problem }];
  }
  const problem = hasWriterElsewhere
    ? undefined
    : `the Secret ${secret} was made from this path, but no writer was found that updates it`;
  return paths.map((path) => ({ secret, request: requestFor(path), problem }));
}

/** Returns undefined if the app is not a writer. */
function writtenBy(app: App, { homeOf, unresolved }: ReadsDeps): Written[] | undefined {
  const { namespace } = app.owner;
  const name = annotationsOf(app.pod)[ANNOTATION.templates] ?? '';
  const list = app.configMaps.get(name)?.data?.[LIST_KEY];
  if (list === undefined) return undefined;
  try {
    return JSON.parse(list).flatMap((entry: Entry, _: number, all: Entry[]): Written[] => {
      const sources = parseSources(entry, folderAt(homeOf(app), namespace));
      if (sources instanceof Error) {
        unresolved(app, `the entry ${entry.key ?? entry.name} has an error: ${sources.message}`);
        return [];
      }
      return inOwnNamespace(entry, namespace, all).namespaces.flatMap((target) =>
        sources.flatMap(({ key, file }) =>
          requestsIn(file).map((request) => ({ secret: `${target}/${entry.name}`, key, request })),
        ),
      );
    });
  } catch {
    // One team's edited ConfigMap must not hide the users in all other namespaces.
    unresolved(app, `the ConfigMap ${name} is not as the chart vault-secrets writes it`);
    return [];
  }
}

function readsOf(
  app: App,
  realSecrets: ReadonlyMap<string, readonly Written[]>,
  { homeOf, unresolved }: ReadsDeps,
): Read[] {
  const { pod, owner } = app;
  const references = referencesOf(pod);
  if (references) restoreReferences(pod, references);
  const named = secretsNamedBy(pod);
  const { files, problems } = planApp(app, named, homeOf(app));
  for (const { variable, problem } of problems) unresolved(app, `${variable} ${problem}`);
  const direct = files.flatMap((file) => {
    const as = formOf(file, pod, named);
    const { source } = file;
    const secretName = source.kind === 'volume' ? named[Number(source.name)]?.secret : undefined;
    return requestsIn(file).map((request) =>
      readOf({ request, secretName }, as, changeOf(app, as, false)),
    );
  });
  if (problems.length === 0 && mayReadMore(pod, direct))
    unresolved(
      app,
      'it has a Vault token or its own settings for Vault Agent, so it may read other paths',
    );
  const throughSecrets = named.flatMap(({ secret: name, keys, as }) =>
    (realSecrets.get(`${owner.namespace}/${name}`) ?? [])
      .filter(({ key }) => key === undefined || keys.length === 0 || keys.includes(key))
      .map((source) => readOf({ ...source, secretName: name }, as, changeOf(app, as, true))),
  );
  return [...direct, ...throughSecrets];
}

function mayReadMore(pod: Pod, reads: readonly Read[]): boolean {
  const keys = Object.keys(annotationsOf(pod));
  const ours = ourContainer(pod);
  const logsIn =
    ours !== undefined || keys.some((key) => LOGIN_ANNOTATIONS.some((one) => one === key));
  return (
    (logsIn && reads.length === 0) ||
    reads.some(({ request }) => request?.path.startsWith('auth/token/')) ||
    Boolean(settingOf(ours, 'TOKEN_FILE') || parseBoolean(settingOf(ours, 'WRITE_TOKEN') ?? '')) ||
    (asksAgent(pod) &&
      keys.some((key) => /\/agent-(inject-token|configmap|cache-enable)$|-left-delim/.test(key)))
  );
}

function requestsIn({ source }: PlannedFile): Read['request'][] {
  if (source.kind === 'volume') return source.files.flatMap(requestsIn);
  if (source.kind === 'variables') return source.variables.flatMap(requestsIn);
  if (source.kind === 'secret') return [source.request];
  const { nodes, folder } = source.template;
  return possibleRequests(nodes).map((one) => one && inFolder(one, folder));
}

function readOf(
  { request, problem, secret, secretName }: Omit<Read, 'as' | 'change'>,
  as: Read['as'],
  change: Read['change'],
): Read {
  const isPinned = request !== undefined && namesVersion(request);
  return {
    request,
    problem,
    secretName,
    as,
    ...(secret && { secret }),
    change: isPinned ? 'never' : change,
  };
}

function formOf(
  { path, source }: PlannedFile,
  pod: Pod,
  named: readonly NamedSecret[],
): NamedSecret['as'] {
  if (source.kind === 'variables') return 'variable';
  if (source.kind === 'volume') return named[Number(source.name)]?.as ?? 'file';
  const isOurs = (volume: string) =>
    /^(kubernetes-vault|vault-secrets(-custom-\d+)?)$/.test(volume) ||
    ourContainer(pod)?.volumeMounts?.some(({ name }) => name === volume);
  // The names of a folder's files are known only to Vault, and a subPathExpr only to the kubelet.
  const mayBeAt = (subPath: string | undefined) =>
    !subPath || /(^|\/)$/.test(path) || path.split('/').includes(basename(subPath));
  const isFrozen = allContainers(pod.spec)
    .flatMap(({ volumeMounts }) => volumeMounts ?? [])
    .some((mount) => hasSubPath(mount) && isOurs(mount.name) && mayBeAt(mount.subPath));
  return isFrozen ? 'subPath' : 'file';
}

function changeOf(
  { pod, rollouts }: App,
  as: NamedSecret['as'],
  isRealSecret: boolean,
): Read['change'] {
  const onChange = annotationsOf(pod)[ANNOTATION.onChange];
  if (as === 'pull-secret') return 'in-place';
  if (onChange === 'rollout' && rollouts === 'allowed') return 'rollout';
  // An exempt workload's revision keeps its versions, so a new pod of that revision reads the old ones.
  const keepsVersions = onChange === 'rollout' && rollouts === 'exempt';
  if (!(isRealSecret || hasSidecar(pod))) return keepsVersions ? 'release' : 'new-pod';
  if (!isRealSecret && onChange === 'restart') return 'restart';
  return as === 'file' ? 'in-place' : 'new-pod';
}

/** For a template, this assumes the chart's default. */
function hasSidecar(pod: Pod): boolean {
  if (ourContainer(pod))
    return allContainers(pod.spec).some((one) =>
      parseBoolean(settingOf(one, 'KEEP_RENEWING') ?? ''),
    );
  const annotations = annotationsOf(pod);
  if (asksAgent(pod)) return !parseBoolean(annotations[`${AGENT}agent-pre-populate-only`] ?? '');
  const renew = annotations[ANNOTATION.renew];
  return renew === undefined ? annotations[ANNOTATION.onChange] !== 'rollout' : renew === 'true';
}
