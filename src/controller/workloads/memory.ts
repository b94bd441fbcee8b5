/** What a controller remembers of its work on workloads from one term to the next. */

import { BudgetAccount } from './act/budget-account.ts';
import { Healings } from './act/healings.ts';
import type { WorkloadsDeps } from './deps.ts';
import { ObsoletePods } from './observe/obsolete-pods.ts';
import { RealSecrets } from './observe/real-secrets.ts';
import { Schedule } from './observe/schedule.ts';

export interface Memory {
  readonly schedule: Schedule;
  readonly realSecrets: RealSecrets;
  readonly obsoletePods: ObsoletePods;
  readonly account: BudgetAccount;
  /** Undefined without `healing.enabled`. */
  readonly healings: Healings | undefined;
}

export function createMemory(deps: WorkloadsDeps): Memory {
  const obsoletePods = new ObsoletePods(deps);
  return {
    schedule: new Schedule(deps),
    realSecrets: new RealSecrets(deps),
    obsoletePods,
    account: new BudgetAccount(deps.clock),
    healings: deps.settings.healing.enabled ? new Healings({ ...deps, obsoletePods }) : undefined,
  };
}
