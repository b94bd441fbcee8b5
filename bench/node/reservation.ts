import { quantity } from '../../src/shared/kube/quantity.ts';
import type { Container, PodSpec } from '../../src/shared/wire/kubernetes.ts';

/** What the scheduler sets aside for a pod, in addition to its app's requests. */
export interface Reservation {
  readonly millicores: number;
  readonly mebibytes: number;
}

export function reservationOf(spec: PodSpec, app: Container): Reservation {
  const extra = (resource: string): number =>
    requestOf(spec, resource) - requestOf({ containers: [app] }, resource);
  return {
    millicores: Math.round(extra('cpu') * 1_000),
    mebibytes: extra('memory') / 2 ** 20,
  };
}

/** The scheduler's rule: the most that the containers request which ever run at the same time. */
function requestOf({ initContainers = [], containers = [] }: PodSpec, resource: string): number {
  const request = ({ resources }: Container) =>
    quantity(String(resources?.requests?.[resource] ?? 0));
  let [staying, most] = [0, 0];
  for (const init of initContainers) {
    most = Math.max(most, staying + request(init));
    if (init.restartPolicy === 'Always') staying += request(init);
  }
  return Math.max(
    most,
    containers.reduce((sum, container) => sum + request(container), staying),
  );
}
