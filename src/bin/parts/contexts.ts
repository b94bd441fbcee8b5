/** The completion of `--context`. No other offer needs the YAML parser. */
import type { Environment } from '../../shared/base/user-text.ts';
import { contextNames, withChoice } from '../../shared/kube/api/kubeconfig.ts';

/** A broken kubeconfig is reported when the command runs, and not in the middle of the user's line. */
export function contexts(environment: Environment, kubeconfig: string | undefined): string[] {
  try {
    return contextNames(withChoice(environment, { kubeconfig }));
  } catch {
    return [];
  }
}
