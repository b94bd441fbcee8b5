import { CONTROLLERS } from './controllers.ts';
import { HEALING } from './healing.ts';
import { POD_REPORTS } from './pod-reports.ts';
import { rollouts } from './rollouts.ts';
import { runningPods } from './running-pods.ts';
import type { Section } from './section.ts';
import { STARTING_PODS } from './starting-pods.ts';
import { WRITERS } from './writers.ts';

/** The contents of test/messages.md, in order. */
export const SECTIONS: readonly Section[] = [
  ...POD_REPORTS,
  ...STARTING_PODS,
  HEALING,
  ...runningPods(),
  ...WRITERS,
  ...rollouts(),
  ...CONTROLLERS,
];
