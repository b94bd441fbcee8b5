/** What the check says about a workload. */
import type { Origin } from '../manifests/origins.ts';

export interface Finding {
  /** A mistake fails the check. A warning is for what the input alone doesn't prove, and fails only with `--strict`. */
  readonly severity: 'mistake' | 'warning' | 'note';
  /** Such as `missing-configmap`. Users give it to `--accept`, so it never changes. A note has none. */
  readonly name?: string;
  readonly message: string;
  readonly isUnchecked?: boolean;
  /** Without it, the report names the object's origin. */
  readonly origin?: Origin | undefined;
}

export function mistake(name: string, message: string, origin?: Origin): Finding {
  return { severity: 'mistake', name, message, origin };
}

export function warning(name: string, message: string, origin?: Origin): Finding {
  return { severity: 'warning', name, message, origin };
}

export function note(message: string): Finding {
  return { severity: 'note', message };
}

/** A note on something that the check has left out. The report then doesn't say "no errors found". */
export function unchecked(message: string): Finding {
  return { ...note(message), isUnchecked: true };
}
