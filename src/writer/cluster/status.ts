/** Says what a VaultSecret's condition is. Everyone with `view` can read it, so it names paths and fields, and never a value. */
import { currentProblems } from '../../pod/base/problems.ts';
import { contactOf } from '../../shared/base/advice.ts';
import { shortened } from '../../shared/base/bounded.ts';
import type { Clock } from '../../shared/base/clock.ts';
import { messageOf } from '../../shared/base/errors.ts';
import { capitalized, inSentences, MAX_MESSAGE_LENGTH } from '../../shared/base/explanation.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import { formatGrant, formatPaths, type MissingGrant } from '../../shared/wire/grant.ts';
import { describeProblem, rankOf } from '../../shared/wire/secret-problem.ts';
import type { ReadyCondition } from '../../shared/wire/vault-secret.ts';
import { EntryError } from '../entry-error.ts';
import type { EntryKeeper } from '../entry-keeper.ts';
import type { EntryProblem } from '../entry-problems.ts';
import { MAX_SPEC_BYTES } from '../entry-spec.ts';
import { NotEqualError } from '../kept-secret.ts';

export type Readiness = Pick<ReadyCondition, 'status' | 'reason' | 'message'>;

export const NAMESPACE_NOT_SERVED: Readiness = {
  status: 'False',
  reason: 'NamespaceNotServed',
  message:
    "The access file doesn't serve this namespace, so the Secret is not written. Ask your platform team to add the namespace under namespaces in access.yaml. In kube-system and in the controllers' namespace, they can only add the Secret under secrets there.",
};

export const OVER_NAMESPACE_LIMIT: Readiness = {
  status: 'False',
  reason: 'OverNamespaceLimit',
  message: `The VaultSecrets of this namespace, or of its group, exceed ${MAX_SPEC_BYTES / 2 ** 20} MiB in total, with templates counted eight times, so the Secret is not written. Delete some of them, or store large constants in Vault. The writer tries again within ten minutes.`,
};

export const INTERNAL_ERROR: Readiness = {
  status: 'False',
  reason: 'InternalError',
  message:
    "The writer has failed with an unexpected error, so the Secret is not written. Ask your platform team to look in the writer's log, and to report it.",
};

/** These leave the Secret without a value that works, although each refresh succeeds. */
const UNREADY_REASONS: readonly string[] = ['expired', 'secret-contested'];

/**
 * Returns undefined if the last refresh says nothing new: the object has been replaced meanwhile, or a failure may
 * still turn out to be brief.
 * @param wasReady whether the condition is true for this spec
 */
export function readinessOf(
  keeper: EntryKeeper,
  name: string,
  wasReady: boolean,
  clock: Clock,
): Readiness | undefined {
  const isFailure = ({ error }: EntryProblem) => error !== undefined;
  const hasBegun = ({ reportFrom }: EntryProblem) => reportFrom <= clock.now();
  const problems = keeper.problems.all().toSorted((a, b) => rankOf(a) - rankOf(b));
  const shown = problems.filter((one) => hasBegun(one) || (isFailure(one) && !wasReady));
  const fault =
    shown.find(isFailure) ?? shown.find(({ reason }) => UNREADY_REASONS.includes(reason));
  if (fault) {
    const reason = fault.reason.split('-').map(capitalized).join('');
    return { status: 'False', reason, message: messageFor(fault, name, clock) };
  }
  if (keeper.problems.hasFailure || keeper.unwritten().length > 0) return undefined;
  const message = shown[0]
    ? messageFor(shown[0], name, clock)
    : `The Secret ${name} is up to date.`;
  return { status: 'True', reason: 'Synced', message };
}

function messageFor(problem: EntryProblem, name: string, clock: Clock): string {
  const { reportFrom, time = reportFrom, error } = problem;
  const entry = { ...problem.entry, key: undefined, isObject: true } as const;
  const begun = { ...problem, name: `Secret ${name}`, entry, time, reportFrom: -Infinity };
  const [described] = currentProblems([begun], clock).map(describeProblem);
  if (described === undefined) return '';
  // The usual contact for an entry is whoever can upgrade a release.
  const isForAdmin = contactOf(described.remedy) === 'namespace-admin';
  const remedy = isForAdmin ? String(described.remedy) : described.remedy;
  const sentences = [inSentences({ ...described, remedy }), ...particularsOf(error)];
  return shortened(sentences.join(' '), MAX_MESSAGE_LENGTH);
}

/** These causes have no words of their own for what exactly is wrong, such as a template's line. */
const WITH_DETAILS: readonly (string | undefined)[] = [
  'invalid-source',
  'invalid-template',
  'template-failed',
  'invalid-value',
  'invalid-field-name',
  'leased',
  'generated',
  'no-fields',
  'no-login',
];

/** Returns the sentences that only the team may read, unlike the leader's report. */
function particularsOf(error: unknown): string[] {
  if (error === undefined || error instanceof NotEqualError) return [];
  if (!(error instanceof EntryError)) return [`Details: ${messageOf(error)}`];
  const { trace, details, diagnosis, reason } = error;
  if (trace.isComputed)
    return ["The path isn't shown, because the template computes it, so it may contain a secret."];
  if (diagnosis.grant) return [howToGrant(diagnosis.grant)];
  const [mistake] = diagnosis.mistakes ?? [];
  const path = trace.refusal?.path ?? mistake?.path;
  if (path === undefined) {
    const hasOwnWords = details.cause !== undefined && !WITH_DETAILS.includes(details.cause);
    return hasOwnWords || reason === 'vault-unavailable' ? [] : [`Details: ${error.message}`];
  }
  // In an outage, Vault's words would change with each attempt.
  const isAnswer = reason === 'secret-rejected' || mistake?.kind === 'engine-error';
  const hint = mistake?.suggestion ? ` (did you mean ${sanitize(mistake.suggestion)}?)` : '';
  const answer = isAnswer && trace.refusal ? [`Vault answered: ${trace.refusal.words}.`] : [];
  return [...answer, `Path: ${sanitize(path)}${hint}`];
}

function howToGrant(grant: MissingGrant): string {
  return grant.group === undefined
    ? `The line for grants in access.yaml is: ${formatGrant(grant)}`
    : `The group ${grant.group} in access.yaml needs: ${formatPaths(grant)}`;
}
