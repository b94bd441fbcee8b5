import { problemOf } from '../../../src/controller/delivery/classify.ts';
import type { WaitingPod } from '../../../src/controller/delivery/reporters/delivery-report.ts';
import type { Clock } from '../../../src/shared/base/clock.ts';
import type { KnownSetup } from '../../../src/shared/wire/setup-remedy.ts';

/** The problem of each waiting pod, as `status` gets it. */
export function listWaiting(pods: Iterable<WaitingPod>, clock: Clock, setup?: KnownSetup) {
  return Iterator.from(pods).map((pod) => problemOf(pod, clock, { setup }));
}
