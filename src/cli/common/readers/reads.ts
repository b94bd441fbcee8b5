/** Finds the paths that an app reads, by itself or through a real Secret, and how a change reaches it. */
import { basename } from 'node:path/posix';
import type { PlannedFile } from '../../../pod/secrets/plan/planned-file.ts';
import { namesVersion, type SecretRequest } from '../../../pod/secrets/read/request.ts';
import { parseBoolean } from '../../../shared/base/user-text.ts';
import { allContainers } from '../../../shared/kube/containers.ts';
import { ANNOTATION, annotationsAskingFor } from '../../../shared/wire/annotations.ts';
import type { Pod } from '../../../shared/wire/kubernetes.ts';
import { restoreReferences } from '../admission/restore-references.ts';
import { ourContainer } from '../model/our-container.ts';
import { annotationsOf } from '../model/workloads.ts';
import type { App } from './cluster.ts';
import {
  AGENT,
  asksAgent,
  hasSubPath,
  type NamedSecret,
  planApp,
  referencesOf,
  requestsIn,
  secretsNamedBy,
  settingOf,
} from './plan-app.ts';
import { findWritten, type Reader, type ReadsDeps, type Written } from './written.ts';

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

export type { Reader };

const LOGIN_ANNOTATIONS = annotationsAskingFor('login');

/** Changes the pods: they get back the references to Secrets that the admission policy has rewritten. */
export function findReads(deps: ReadsDeps): (readonly [Reader, Read[]])[] {
  const writers = findWritten(deps);
  const realSecrets = Map.groupBy([...writers.values()].flat(), ({ secret }) => secret);
  const asWriter = (source: Written): Read => readOf(source, 'writer', 'in-place');
  return [
    ...deps.cluster.apps
      .filter((app) => !writers.has(app))
      .map((app) => [app, readsOf(app, realSecrets, deps)] as const),
    ...[...writers].map(([reader, written]) => [reader, written.map(asWriter)] as const),
  ];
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
