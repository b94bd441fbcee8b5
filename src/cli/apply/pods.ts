/** What the release's pods say, which Helm's messages leave out. A failure to read it must not hide Helm's own. */
import { text } from 'node:stream/consumers';
import { shortened } from '../../shared/base/bounded.ts';
import { type Clock, every } from '../../shared/base/clock.ts';
import { type Fields, fieldsIn, text as textIn } from '../../shared/base/json.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { collectionAt, listAll } from '../../shared/kube/collections.ts';
import type { Query } from '../../shared/kube/list-watch.ts';
import type { KubeEvent, Pod } from '../../shared/wire/kubernetes.ts';
import { CLUSTER_WRITER } from '../../shared/wire/vault-secret.ts';

const LONGEST = 400;

function list<T>(
  client: KubeClient,
  namespace: string,
  kind: string,
  selectors: Query,
): Promise<T[]> {
  return listAll(
    collectionAt<T>(client, `/api/v1/namespaces/${namespace}/${kind}`),
    selectors,
  ).catch(() => []);
}

/** @throws KubeError */
export function logOf(
  client: KubeClient,
  pod: Pod,
  container: string,
  query: Query = {},
): Promise<string> {
  const request = {
    name: "read a pod's log",
    path: `/api/v1/namespaces/${pod.metadata?.namespace}/pods/${pod.metadata?.name}/log`,
    query: { container, ...query },
    accept: '*/*',
    deadlineMs: 10_000,
  };
  return text(client.stream(request));
}

const LOOK_EVERY_MS = 15_000;
const REPEAT_AFTER_MS = 60_000;

/** Until it is disposed of, this prints each new reason for the wait, and a line each minute. */
export function reportWhileWaiting(
  { clock, progress }: { readonly clock: Clock; readonly progress: (line: string) => void },
  what: string,
  reasons: () => Promise<readonly string[]>,
): Disposable {
  const waiting = new DisposableStack();
  let last = { line: '', at: clock.now() };
  const report = (found: readonly string[]) => {
    const line = [`waiting for ${what}`, ...found].join('; ');
    if (waiting.disposed || (line === last.line && clock.now() - last.at < REPEAT_AFTER_MS)) return;
    progress(line);
    last = { line, at: clock.now() };
  };
  waiting.use(every(clock, LOOK_EVERY_MS, () => void reasons().then(report)));
  return waiting;
}

/** Why the first of our pods that isn't ready waits, or why there is no pod. */
export async function waitingFor(client: KubeClient, namespace: string): Promise<string[]> {
  const labelSelector = `app in (kubernetes-vault, ${CLUSTER_WRITER}, kubernetes-vault-upgrade-check),app.kubernetes.io/name!=kubernetes-vault-doctor`;
  const pods = await list<Pod>(client, namespace, 'pods', { labelSelector });
  const isTrue = (pod: Pod, type: string) =>
    pod.status?.conditions?.some((one) => one.type === type && one.status === 'True');
  const pod = pods.find(
    (one) =>
      !isTrue(one, 'Ready') &&
      one.status?.phase !== 'Succeeded' &&
      !one.metadata?.deletionTimestamp,
  );
  if (pod === undefined) {
    const events = await list<KubeEvent>(client, namespace, 'events', {
      fieldSelector: 'reason=FailedCreate',
    });
    return events.slice(-1).map(({ message = '' }) => shortened(message, LONGEST));
  }
  const logged = (await logLinesOf(client, pod, 100)).findLast(
    ({ level }) => level === 'warn' || level === 'error',
  );
  return [whyWaiting(pod, textIn(logged?.['msg']))];
}

/** The latest errors of a program's pods. */
export async function loggedErrors(
  client: KubeClient,
  namespace: string,
  program: string,
): Promise<Fields[]> {
  const labelSelector = `app.kubernetes.io/name=${program}`;
  const pods = await list<Pod>(client, namespace, 'pods', { labelSelector });
  const staying = pods.filter(({ metadata }) => !metadata?.deletionTimestamp);
  const logs = await Promise.all(staying.map((pod) => logLinesOf(client, pod, 5_000)));
  return logs.flat().filter(({ level }) => level === 'error');
}

async function logLinesOf(client: KubeClient, pod: Pod, count: number): Promise<Fields[]> {
  if (pod.status?.phase !== 'Running') return [];
  const container = pod.spec?.containers?.[0]?.name ?? '';
  const log = await logOf(client, pod, container, { tailLines: String(count) }).catch(() => '');
  return log.split('\n').map(fieldsIn);
}

/** @param logged the pod's own last warning */
export function whyWaiting({ metadata, status = {} }: Pod, logged?: string): string {
  const waiting = status.containerStatuses?.find(({ state }) => state?.waiting)?.state?.waiting;
  const unscheduled = status.conditions?.find(
    (one) => one.type === 'PodScheduled' && one.status === 'False',
  );
  const why =
    logged ??
    unscheduled?.message ??
    status.message ??
    waiting?.message ??
    waiting?.reason ??
    status.phase;
  return shortened(`the pod ${metadata?.name} is not ready: ${why}`, LONGEST);
}

/** Helm deletes the pods of the upgrade check, but their Events remain, also those of earlier attempts. */
export async function failedPulls(
  client: KubeClient,
  namespace: string,
  pod: string,
): Promise<string[]> {
  const fieldSelector = `involvedObject.name=${pod}`;
  const createdAt = ({ metadata }: KubeEvent) => `${metadata?.creationTimestamp}`;
  const events = (await list<KubeEvent>(client, namespace, 'events', { fieldSelector })).toSorted(
    (a, b) => createdAt(a).localeCompare(createdAt(b)),
  );
  const attempt = events.at(-1)?.involvedObject?.uid;
  const messages = events
    .filter(({ type, involvedObject }) => type === 'Warning' && involvedObject?.uid === attempt)
    .map(({ message = '' }) => shortened(message, LONGEST));
  const cause =
    messages.findLast((message) => message.startsWith('Failed to pull')) ?? messages.at(-1);
  return cause === undefined ? [] : [cause];
}
