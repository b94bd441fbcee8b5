import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { SuiteContext, TestContext } from 'node:test';
import { inspect } from 'node:util';
import { inState } from '../cluster/layout.ts';
import { kubectl, kubectlJson } from './kubectl.ts';
import { isOwnCluster } from './own-cluster.ts';
import { logOf, type PodSeen } from './pods.ts';
import { redact } from './redact.ts';

const REPORTS = join(import.meta.dirname, '..', '..', 'dist', 'e2e-report');

/** The objects that describe the cluster, without Secrets. */
const OVERVIEW = {
  'events.txt': ['get', 'events', '--all-namespaces', '--sort-by=.lastTimestamp'],
  'all.txt': ['get', 'all,leases', '--all-namespaces', '--output=wide'],
  'nodes.txt': ['describe', 'nodes'],
  'pods.txt': ['describe', 'pods', '--all-namespaces'],
  'workloads.txt': ['describe', 'deployments,statefulsets,services,leases', '--all-namespaces'],
} as const;

/** For `afterEach`, which runs before the test's own `t.after`. */
export async function reportIfFailed(t: TestContext | SuiteContext): Promise<void> {
  if ('passed' in t && 'error' in t && !t.passed) await writeReport(t, t.error);
}

/** A `before` hook that writes a report when it fails. */
export function diagnosed(setUp: () => Promise<unknown>) {
  return (t: TestContext | SuiteContext) =>
    setUp().catch(async (error: unknown) => {
      await writeReport(t, error);
      throw error;
    });
}

/** Writes the error and the state of the cluster to dist/e2e-report, without credentials. */
async function writeReport(t: TestContext | SuiteContext, error: unknown): Promise<void> {
  const title = `${basename(t.filePath ?? '', '.test.ts')} ${t.name}`;
  const folder = join(REPORTS, title.replaceAll(/\W+/g, '-').slice(0, 80));
  t.diagnostic(`what the cluster looked like: ${folder}`);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(join(folder, 'containers'), { recursive: true });
  const write = (name: string, text: string) => writeFileSync(join(folder, name), redact(text));
  // Node prints the error only when all files have run, which can be an hour later.
  write('error.txt', inspect(error));
  for (const [name, args] of Object.entries(OVERVIEW)) {
    write(name, await kubectl(...args).catch(String));
  }
  for await (const [name, log] of containerLogs()) write(join('containers', name), log);
  if (!isOwnCluster()) return;
  mkdirSync(join(folder, 'node'));
  for (const path of globSync(inState('logs', '*.log'))) {
    write(join('node', basename(path)), readFileSync(path, 'utf8'));
  }
}

async function* containerLogs(): AsyncIterable<[file: string, log: string]> {
  type List = { items: readonly PodSeen[] };
  const pods = await kubectlJson<List>('get', 'pods', '--all-namespaces').catch(() => undefined);
  for (const pod of pods?.items ?? []) {
    const { initContainerStatuses: init = [], containerStatuses: apps = [] } = pod.status;
    for (const { name: container, restartCount } of [...init, ...apps]) {
      const file = `${pod.metadata.namespace}_${pod.metadata.name}_${container}`;
      const read = (previous: boolean) => logOf(pod, { container, previous }).catch(String);
      yield [`${file}.log`, await read(false)];
      if (restartCount > 0) yield [`${file}.previous.log`, await read(true)];
    }
  }
}
