/** Three things that happen to running apps, and what the status says about each. */
import type { PodGroup, PodGroups, Status } from '../src/controller/status/status.ts';
import { until } from '../test/support/until.ts';
import { JOB, ROLLED_OUT, WITH_SIDECAR, type Workload } from './cast.ts';
import type { Cluster } from './cluster.ts';
import { PATIENCE_MS } from './patience.ts';
import { putSecret } from './secrets.ts';
import { WorkloadOnStage } from './workloads.ts';

export interface Trouble {
  /** What has happened. */
  readonly story: string;
  /** What the status says about it. */
  readonly group: PodGroup;
}

interface Setting {
  readonly cluster: Cluster;
  readonly volumes: string;
  /** The address of the status page. */
  readonly page: string;
}

/** @throws Error if the status doesn't report one of them */
export function causeTroubles(setting: Setting): Promise<Trouble[]> {
  return Promise.all([failJob(setting), rollOut(setting), makeStale(setting)]);
}

async function failJob({ cluster, volumes, page }: Setting): Promise<Trouble> {
  const { node } = await new WorkloadOnStage(JOB, cluster, volumes).deploy();
  await node.ended;
  await node.report((pod) => pod.failed());
  const group = await reported(page, JOB, ({ failed }) => failed);
  return { story: `The Job ${nameOf(JOB)} asks for another team's secret, and fails`, group };
}

async function rollOut({ cluster, volumes, page }: Setting): Promise<Trouble> {
  await putSecret(cluster.vault, ROLLED_OUT, 'key');
  const deployment = new WorkloadOnStage(ROLLED_OUT, cluster, volumes);
  await (await deployment.deploy()).node.ended;
  await putSecret(cluster.vault, ROLLED_OUT, 'key');
  await (await deployment.surge()).node.ended;
  const group = await reported(page, ROLLED_OUT, ({ rollouts }) => rollouts);
  const story = `The secret of ${nameOf(ROLLED_OUT)} changes. Its old pod serves until a new one is ready`;
  return { story, group };
}

async function makeStale({ cluster, volumes, page }: Setting): Promise<Trouble> {
  await putSecret(cluster.vault, WITH_SIDECAR, 'key');
  const pod = await new WorkloadOnStage(WITH_SIDECAR, cluster, volumes).deploy();
  await pod.probePasses();
  await pod.node.report((one) => one.sidecarStarted().running());
  await putSecret(cluster.vault, WITH_SIDECAR, 'renamed');
  await pod.probeWarns();
  const group = await reported(page, WITH_SIDECAR, ({ stale }) => stale);
  const story = `A field of the secret of ${nameOf(WITH_SIDECAR)} is renamed. Its pod keeps the last value`;
  return { story, group };
}

/** Waits until this section of the status lists the workload or its pod. */
function reported(
  page: string,
  { kind, name }: Workload,
  section: (status: Status) => PodGroups | undefined,
): Promise<PodGroup> {
  const find = async () => {
    const response = await fetch(`${page}status.json?filter=${kind}/${name}`);
    return section((await response.json()) as Status)?.groups[0];
  };
  return until(`the status reports ${kind} ${name}`, find, PATIENCE_MS);
}

function nameOf({ namespace, name }: Workload): string {
  return `${namespace}/${name}`;
}
