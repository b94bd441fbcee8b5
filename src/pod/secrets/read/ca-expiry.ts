/**
 * Finds a CA that is about to expire in the chain of an issued certificate. That only causes a warning, and never shortens
 * the secret's lifetime, because a new certificate would have the same CA.
 */
import { CA_NOTICE_MS, chainOf } from '../../../shared/base/certificate-chain.ts';
import type { Clock } from '../../../shared/base/clock.ts';
import { fields } from '../../../shared/base/json.ts';
import type { LocalProblem } from '../../base/problems.ts';
import { decodeCertificate, type Exchange } from './lifetime.ts';

/** Returns when the first such CA expires, in milliseconds since the Unix epoch. */
export function caExpiryOf(answers: readonly Exchange[]): number | undefined {
  const times = answers.flatMap(expiringCas);
  return times.length === 0 ? undefined : Math.min(...times);
}

function expiringCas({ request, json }: Exchange): number[] {
  const { certificate, ca_chain, issuing_ca } = fields(json['data']);
  if (request.args === undefined || certificate === undefined) return [];
  try {
    const texts = [certificate, ca_chain ?? issuing_ca ?? []].flat().map(String);
    const [leaf, ...cas] = chainOf(texts.map(decodeCertificate));
    if (leaf === undefined) return [];
    // A CA that outlasts the leaf may have been replaced in Vault since. It counts only if it was already due at the issuance.
    return cas
      .filter(({ notAfter, warnAt }) => notAfter < leaf.notAfter || warnAt <= leaf.notBefore)
      .map(({ notAfter }) => notAfter);
  } catch {
    // Another secrets engine may use these fields for something else.
    return [];
  }
}

/** @param expiresAt from `caExpiryOf` */
export function caProblems(
  name: string,
  expiresAt: number | undefined,
  clock: Clock,
): LocalProblem[] {
  if (expiresAt === undefined) return [];
  const time = expiresAt - clock.wallClock() + clock.now();
  return [{ reason: 'ca-expires', name, time, reportFrom: time - CA_NOTICE_MS }];
}
