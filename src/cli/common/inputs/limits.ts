/** Limits Helm and kustomize while they render something that the user hasn't named. */
import type { ExecFileOptions } from 'node:child_process';
import type { Clock } from '../../../shared/base/clock.ts';
import { fields } from '../../../shared/base/json.ts';
import { InputError } from '../manifests/input-error.ts';

export interface Limits {
  readonly clock: Clock;
  /** It covers all runs for one chart. */
  readonly deadline: number;
  readonly outputBytes: number;
}

const TOO_SLOW = 'rendering it exceeded the time limit';

/** @throws InputError after the deadline */
export function optionsFor(
  limits: Limits | undefined,
): Pick<ExecFileOptions, 'maxBuffer' | 'timeout' | 'killSignal'> {
  if (limits === undefined) return { maxBuffer: Number.POSITIVE_INFINITY };
  const timeout = Math.ceil(limits.deadline - limits.clock.now());
  if (timeout <= 0) throw new InputError(TOO_SLOW);
  // Helm catches SIGTERM, and continues to evaluate its template.
  return { maxBuffer: limits.outputBytes, timeout, killSignal: 'SIGKILL' };
}

/** @param error from `execFile` */
export function exceededLimit(error: unknown): InputError | undefined {
  const { code, killed } = fields(error);
  if (code === 'ERR_CHILD_PROCESS_STDIO_MAXBUFFER')
    return new InputError('its output exceeded the size limit');
  return killed ? new InputError(TOO_SLOW) : undefined;
}
