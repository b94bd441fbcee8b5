/** The table of reasons for a pod that has not started. test/messages.md shows the words of every row. */

import { forApp } from '../../base/advice.ts';
import type { Severity, Team } from './problem.ts';
import { DELAYS } from './starting/delays.ts';
import { POD_FAILURES, type Report } from './starting/pod-failures.ts';
import { REFUSALS, type RefusalDetails } from './starting/refusals.ts';
import { type Circumstances, type StartRow, stuck, type Words } from './starting/row.ts';

/** `after` has used up the pod's attempts. */
interface MintLimit {
  readonly after?: Symptom | undefined;
}

const MINT_LIMIT: StartRow<MintLimit> = stuck<MintLimit>(
  ({ after }, circumstances) => (after ? ownerOf(after, circumstances) : 'app'),
  ({ after }, circumstances) => {
    if (after === undefined) {
      return {
        message: 'the pod has needed so many credentials that its next one is delayed',
        remedy: forApp`read the init container's log to see why it keeps restarting`,
      };
    }
    const { message, remedy, mayBeBlocked = false } = explain(after, circumstances);
    const delayed = `${message}; further attempts are delayed unless you replace the pod`;
    return { message: delayed, remedy, mayBeBlocked };
  },
);

const TABLE = { ...REFUSALS, ...POD_FAILURES, ...DELAYS, 'mint-limit': MINT_LIMIT };

export type StartReason = keyof typeof TABLE;

/** What has been seen of a problem, where it was seen: a reason, with the details that its row needs. */
export type Symptom =
  | SymptomOf<keyof typeof DELAYS | 'mint-limit'>
  | ({ readonly reason: keyof typeof REFUSALS } & RefusalDetails)
  | ({ readonly reason: keyof typeof POD_FAILURES | 'vault-unavailable' } & Report);

export type SymptomOf<Reason extends StartReason> = {
  [One in Reason]: { readonly reason: One } & Parameters<(typeof TABLE)[One]['explain']>[0];
}[Reason];

function rowOf({ reason }: Pick<Symptom, 'reason'>): StartRow<Symptom> {
  return TABLE[reason] as StartRow<Symptom>;
}

export function severityOf(symptom: Pick<Symptom, 'reason'>): Severity {
  return rowOf(symptom).severity;
}

export function ownerOf(symptom: Symptom, circumstances: Circumstances): Team {
  const { owner } = rowOf(symptom);
  return typeof owner === 'string' ? owner : owner(symptom, circumstances);
}

export function explain(symptom: Symptom, circumstances: Circumstances = {}): Words {
  return rowOf(symptom).explain(symptom, circumstances);
}
