import { setTimeout as sleep } from 'node:timers/promises';
import { CAST } from './cast.ts';
import type { Cluster } from './cluster.ts';
import { enter } from './pod-on-stage.ts';

const BETWEEN_PODS_MS = 2_000;

/** Gives the status page something to show until Ctrl-C: one pod stays stuck, and others come and go. */
export async function hold(cluster: Cluster, volumes: string): Promise<never> {
  const stuck = CAST.filter(({ annotatedRole }) => annotatedRole !== undefined);
  for (const part of stuck) await enter({ ...part, name: 'refunds-1' }, cluster, volumes);
  for (let round = 3; ; round += 1) {
    for (const part of CAST.filter((one) => one.name.endsWith('-0') && !stuck.includes(one))) {
      const name = part.name.replace(/0$/, String(round));
      const pod = await enter({ ...part, name }, cluster, volumes);
      await sleep(BETWEEN_PODS_MS);
      await pod.remove();
    }
  }
}
