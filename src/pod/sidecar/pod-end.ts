/**
 * Tells the end of the pod from a restart by one of the sidecar's own probes. Both begin with SIGTERM, but after a
 * restart the app still needs its token and leases.
 *
 * The kubelet stops probing a container that it has decided to restart, and an answered probe resets its count of
 * failures. So a recent liveness probe shows that the pod is ending. Without one, the sidecar waits: each probe has a
 * grace period of its own, after which the kubelet kills the container. A sidecar that outlives the wait is not being
 * restarted. If a probe without such a grace period may be the cause, nothing is revoked.
 */
import { pause } from '../../shared/base/clock.ts';
import type { OwnPod } from '../context/pod.ts';
import { stateFile } from '../credential/state-file.ts';

/** The probe's failureThreshold is at least 3, so the kubelet gives up two periods after a probe at the earliest. */
const RECENT_PERIODS = 1.5;
/** What the manual requires of the liveness probe. */
const LIVENESS_GRACE_MS = 1_000;
/** The kubelet allows at least two seconds, and the container runtime of a busy node is late too. */
const KILL_MARGIN_MS = 9_000;

export interface PodEnd {
  /** Whether an earlier run of the sidecar had its secrets, so that the app may run although no probe has passed. */
  readonly followsEarlierRun: boolean;
  /** Call this when the sidecar has its secrets, before it lets the startup probe pass. */
  recordStart(): void;
  /** Call this for each startup or readiness probe of the kubelet that passes. */
  recordPassedProbe(): void;
  recordLivenessProbe(): void;
  /** Call this after SIGTERM. It resolves with false if the app may still be running. */
  isPodEnding(): Promise<boolean>;
}

/** Call this before the app's files are written. */
export function followPodEnd(pod: OwnPod): PodEnd {
  const { clock, log, settings } = pod;
  const { livenessPeriodMs, startupGraceMs } = settings;
  const startedFile = stateFile(pod, 'started.json');
  const followsEarlierRun =
    settings.keepRenewing &&
    (settings.statePath === undefined ? hasAppFiles(pod) : startedFile.read() !== undefined);
  let hasPassedStartup = false;
  let probedAt: number | undefined;

  const outlives = async (graceMs: number, probe: 'startup' | 'liveness'): Promise<true> => {
    log.warn(
      { probe },
      "the sidecar was told to stop after it missed probes: keeping the token and leases for its next run. If this recurs, check the sidecar's CPU limit, and that the kubelet can reach its port",
    );
    await pause(clock, graceMs + KILL_MARGIN_MS);
    log.info({}, 'the kubelet has not restarted the sidecar, so the pod is terminating');
    return true;
  };
  return {
    followsEarlierRun,
    recordStart() {
      startedFile.write(() => ({}));
      // Liveness probes begin now. But the kubelet carries their failures over to the next run, where one more can suffice.
      if (!followsEarlierRun) probedAt = clock.now();
    },
    recordPassedProbe() {
      hasPassedStartup = true;
    },
    recordLivenessProbe() {
      hasPassedStartup = true;
      probedAt = clock.now();
    },
    async isPodEnding() {
      if (followsEarlierRun && !hasPassedStartup) {
        if (startupGraceMs !== undefined) return await outlives(startupGraceMs, 'startup');
        log.warn(
          {},
          'the restarted sidecar was told to stop before its startup probe passed: keeping the token and leases, because the app may still be running',
        );
        return false;
      }
      if (livenessPeriodMs === undefined) return true;
      const hasMissedProbes =
        probedAt === undefined
          ? followsEarlierRun
          : clock.now() - probedAt > RECENT_PERIODS * livenessPeriodMs;
      return !hasMissedProbes || (await outlives(LIVENESS_GRACE_MS, 'liveness'));
    },
  };
}

/** Hidden files don't count, because some are there before the first login. */
function hasAppFiles({ files, settings }: OwnPod): boolean {
  return files.list(settings.credentialsPath).some((name) => !name.startsWith('.'));
}
