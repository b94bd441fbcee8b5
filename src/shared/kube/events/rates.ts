/** How many Events a controller writes each second, and how its reporters of lasting problems share that rate. */

/** This is lower than in client-go: after an outage, thousands of pods have the same problem, and the log already has it. */
export const WRITES_PER_SECOND = 10;

/**
 * An outage keeps all reporters busy at once. Their sum stays below the recorder's rate, so that the recorder drops none of
 * their Events, and has capacity left for the pods that are waiting for a credential.
 */
export const REPORTS_PER_SECOND = {
  runningPods: 4,
  rollouts: 2,
  realSecrets: 2,
  missingWriters: 1,
} as const;
