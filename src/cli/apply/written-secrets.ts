/** Waits until the cluster's writer has written the access file's `secrets`. It reads only the metadata of Secrets. */
import { pause } from '../../shared/base/clock.ts';
import { text } from '../../shared/base/json.ts';
import { asKubeError } from '../../shared/kube/api/kube-error.ts';
import { collectionAt, listAll } from '../../shared/kube/collections.ts';
import { groupOf } from '../../shared/wire/access.ts';
import type { KubeObject, StringMap } from '../../shared/wire/kubernetes.ts';
import { CLUSTER_WRITER, type ClusterSecret, writesTo } from '../../shared/wire/vault-secret.ts';
import { entryOfAccessFile } from '../../writer/entry-spec.ts';
import { digestOf } from '../../writer/list.ts';
import { WRITTEN_BY } from '../../writer/live-secret.ts';
import { parseNote } from '../../writer/note.ts';
import type { SetupPlan } from '../common/access/plan.ts';
import { includesNamespace } from '../common/configure/namespace-scope.ts';
import { valueAt } from '../common/configure/values-files.ts';
import { secretMetadata } from '../common/readers/real-secrets.ts';
import type { DoctorDeps } from './doctor-pod.ts';
import { loggedErrors } from './pods.ts';
import type { Rendering } from './rendering.ts';

/** What has not been seen, as indented lines. */
export interface Unwritten {
  readonly lines: readonly string[];
  /** A team can keep a Secret out of its own namespace, so the run fails only for an entry that is written nowhere. */
  readonly hasFailed: boolean;
}

/** The namespaces of one entry, by what they have. */
interface Progress {
  readonly key: string;
  readonly name: string;
  readonly written: readonly string[];
  /** These have someone else's Secret of that name, which the writer leaves alone. */
  readonly taken: readonly string[];
  readonly pending: readonly string[];
}

const LOOK_EVERY_MS = 500;
/** A writer that is ready begins at once. So the wait ends when it has written nothing for this long. */
const PATIENCE_MS = 30_000;

export async function awaitSecrets(
  deps: DoctorDeps,
  plan: SetupPlan,
  { values }: Pick<Rendering, 'values'>,
): Promise<Unwritten> {
  const { clock, timeoutMs } = deps;
  const entries = Object.entries(plan.secrets ?? {});
  if (entries.length === 0) return { lines: [], hasFailed: false };
  deps.progress('waiting for the writer to write the Secrets of the access file');
  const isServed = servedBy(plan, values);
  const endsAt = clock.now() + timeoutMs;
  try {
    for (let fewest = Infinity, givesUpAt = endsAt; ; await pause(clock, LOOK_EVERY_MS)) {
      const all = await progressOf(deps, entries, isServed);
      const pending = all.flatMap((one) => one.pending).length;
      if (pending < fewest) givesUpAt = Math.min(endsAt, clock.now() + PATIENCE_MS);
      fewest = Math.min(fewest, pending);
      if (pending === 0 || clock.now() >= givesUpAt) return await describe(deps, all);
    }
  } catch (error) {
    const line = `  that the writer has written the access file's secrets: ${asKubeError(error).message}`;
    return { lines: [line], hasFailed: false };
  }
}

/** A Secret keeps its last value when its secret in Vault is deleted, so only Vault shows that the entry can't be read. */
export function withAbsentSecret({ lines }: Unwritten): Unwritten {
  const line =
    "  that the writer can read the access file's secrets: Vault has no secret at the paths above";
  return { lines: [line, ...lines], hasFailed: true };
}

function servedBy(plan: SetupPlan, values: Rendering['values']): (namespace: string) => boolean {
  const watched = includesNamespace(values['watchNamespace'] ?? '*');
  const listed = includesNamespace(valueAt(values, 'namespaceRoles.namespaces') ?? '*');
  return (name) =>
    name !== plan.namespace &&
    watched(name) &&
    (listed(name) || groupOf(plan.groups ?? [], name) !== undefined);
}

/** @throws KubeError */
async function progressOf(
  { client }: DoctorDeps,
  entries: readonly (readonly [string, ClusterSecret])[],
  isServed: (namespace: string) => boolean,
): Promise<Progress[]> {
  const nameIfActive = ({ metadata }: KubeObject) =>
    metadata?.deletionTimestamp ? undefined : metadata?.name;
  const namespaces = await listAll(collectionAt(client, '/api/v1/namespaces', nameIfActive));
  const annotated = secretMetadata(
    client,
    undefined,
    ({ metadata }) => [metadata?.namespace, metadata?.annotations ?? {}] as const,
  );
  const all: Progress[] = [];
  for (const [key, spec] of entries) {
    const entry = entryOfAccessFile(key, spec, []);
    const { name } = entry;
    const found = new Map(await listAll(annotated, { fieldSelector: `metadata.name=${name}` }));
    const stateOf = (annotations: StringMap | undefined) => {
      if (annotations === undefined) return 'pending';
      if (annotations[WRITTEN_BY] !== entry.annotations[WRITTEN_BY])
        return spec.takeOver ? 'pending' : 'taken';
      return parseNote(annotations)?.entry === digestOf(entry) ? 'written' : 'pending';
    };
    const wanted = namespaces.filter((one) => writesTo(spec, one, isServed(one)));
    const byState = Object.groupBy(wanted, (namespace) => stateOf(found.get(namespace)));
    all.push({ key, name, written: [], taken: [], pending: [], ...byState });
  }
  return all;
}

async function describe(
  { client, namespace }: DoctorDeps,
  all: readonly Progress[],
): Promise<Unwritten> {
  const isLate = all.some(({ pending }) => pending.length > 0);
  const errors = isLate ? await loggedErrors(client, namespace, CLUSTER_WRITER) : [];
  const lines = all.flatMap(({ key, name, taken, pending }) => {
    const start = (some: readonly string[]) =>
      `  the Secret of secrets.${key} in ${some.slice(0, 10).join(', ')}${some.length > 10 ? `, and ${some.length - 10} more` : ''}`;
    const secrets = pending.map((one) => `${one}/${name}`);
    const logged = errors.findLast(
      ({ entry, secret }) => entry === key && secrets.includes(String(secret)),
    );
    const why =
      text(logged?.['reason']) ?? "the writer hasn't written it, and has logged no reason";
    return [
      ...(pending.length > 0 ? [`${start(pending)}: ${why}`] : []),
      ...(taken.length > 0
        ? [
            `${start(taken)}: another Secret has the name ${name}. Rename one of them, or set takeOver in the entry to overwrite it`,
          ]
        : []),
    ];
  });
  const hasFailed = all.some(({ written, pending }) => written.length === 0 && pending.length > 0);
  return { lines, hasFailed };
}
