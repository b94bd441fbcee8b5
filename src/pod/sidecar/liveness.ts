/**
 * Tells the end of the pod from a restart by the sidecar's own liveness probe. Both begin with SIGTERM, but after a
 * restart the app still needs its token and leases.
 *
 * The kubelet sends no further liveness probe to a container that it has decided to restart. So a recent probe shows
 * that the pod is ending. Without one, the sidecar waits: the liveness probe has a grace period of its own, after which
 * the kubelet kills the container within two seconds. A sidecar that outlives the wait is not being restarted.
 */
import { pause } from '../../shared/base/clock.ts';
import type { OwnPod } from '../context/pod.ts';

/** The probe's failureThreshold is at least 3, so the kubelet gives up two periods after a probe at the earliest. */
const RECENT_PERIODS = 1.5;
/** This is far more than two seconds, because the container runtime of a busy node is late too. */
const KILL_WAIT_MS = 10_000;

export interface Liveness {
  /** Call this for each liveness probe, and when the startup probe passes, because liveness probes begin then. */
  recordProbe(): void;
  /** Call this after SIGTERM. It resolves only if the kubelet isn't just restarting this container. */
  untilPodEnds(): Promise<void>;
}

export function followLiveness({
  clock,
  log,
  settings,
}: Pick<OwnPod, 'clock' | 'log' | 'settings'>): Liveness {
  const { livenessPeriodMs: periodMs } = settings;
  let probedAt: number | undefined;
  return {
    recordProbe() {
      probedAt = clock.now();
    },
    async untilPodEnds() {
      if (periodMs === undefined || probedAt === undefined) return;
      if (clock.now() - probedAt <= RECENT_PERIODS * periodMs) return;
      log.warn(
        {},
        "the sidecar was told to stop after it missed liveness probes: keeping the token and leases for its next run. If this recurs, check the sidecar's CPU limit, and that the kubelet can reach its port",
      );
      await pause(clock, KILL_WAIT_MS);
      log.info({}, 'the kubelet has not restarted the sidecar, so the pod is terminating');
    },
  };
}
