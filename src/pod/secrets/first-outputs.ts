/** Reads and renders the secrets that a pod doesn't have yet. Its app starts with all of them, or not at all. */
import { isDeepStrictEqual } from 'node:util';
import { mergeErrors } from '../../shared/wire/merge-failures.ts';
import { InitError } from '../../shared/wire/termination.ts';
import type { PodSecretsDeps, WaitAfter } from '../context/pod-secrets.ts';
import { planSecrets, requestedSecrets, type SecretPlan } from './plan/plan.ts';
import {
  looksLikeAction,
  type RequestedSecret,
  requestFor,
  requestKey,
  type SecretRequest,
} from './read/request.ts';
import { expiresAt } from './refresh/due-time.ts';
import { ignoreVaultError, isRevocable, renewLease } from './refresh/leases.ts';
import { type Output, type OutputDeps, renderOutputs } from './write/outputs.ts';

export type FirstDeps = PodSecretsDeps & OutputDeps & { readonly plan: SecretPlan };

/** After a longer wait, the secrets that were read before it may have changed or expired. */
export const STALE_AFTER_MS = 5_000;
const POSTPONED = new InitError('secret-rejected', 'no lease is requested yet');

/**
 * Tries again for as long as `waitAfter` says so. Each attempt asks Vault only for what has failed.
 * @param plan the part of the pod's plan that is to be read
 * @throws InitError
 */
export async function awaitOutputs(
  deps: FirstDeps,
  plan: SecretPlan,
  waitAfter: WaitAfter,
): Promise<Output[]> {
  const { clock, reader, environment, settings } = deps;
  const startedAt = clock.now();
  const saved = new Set(reader.answers.keys());
  for (;;) {
    const hasWaited = clock.now() - startedAt > STALE_AFTER_MS;
    const stale = hasWaited ? [...reader.answers.keys()].filter((key) => !saved.has(key)) : [];
    try {
      const outputs = await readOutputs({ ...deps, plan });
      await Promise.all(stale.map((key) => renewOrDrop(deps, key)));
      return stale.length === 0 ? outputs : await readOutputs({ ...deps, plan });
    } catch (error) {
      if (!(error instanceof InitError)) throw error;
      const mistakes = error.parts.flatMap(({ diagnosis }) => diagnosis.mistakes ?? []);
      const faulty = mistakes.flatMap(({ path, field, kind }) =>
        path && field && kind !== 'unknown-field' ? requestKey(requestFor(path)) : [],
      );
      // A KV secret that lacks a field has to be read again, and at once if that answer was an old one.
      for (const key of faulty) reader.answers.delete(key);
      if (!faulty.some((key) => stale.includes(key))) await waitAfter(error);
      // Someone may have corrected a template or an annotation instead, which the next run will use.
      if (!isDeepStrictEqual(planSecrets(environment, settings).files, deps.plan.files))
        throw error;
    }
  }
}

/** Drops an old answer, so that it is read again. But a pod keeps a lease for as long as it lives. */
async function renewOrDrop({ clock, reader }: FirstDeps, key: string): Promise<void> {
  const answer = reader.answers.get(key);
  if (answer !== undefined && isRevocable(answer)) {
    const renewal = await ignoreVaultError(renewLease(reader.access, answer));
    if (renewal?.kind === 'renewed') answer.endsAt = clock.now() + renewal.ttlMs;
    if (renewal?.kind !== 'gone' && expiresAt(answer) > clock.now()) return;
  }
  reader.answers.delete(key);
}

/**
 * Requests that create a lease are sent only once all else is in order, because each may create a database user.
 * @param deadlineAt the time until which requests are retried while Vault is unavailable; if undefined, they are sent once
 * @throws InitError with every problem that was found
 */
export async function readOutputs(deps: FirstDeps, deadlineAt?: number): Promise<Output[]> {
  const outputs = await readSome(deps, (request) => !mayCreateLease(request), deadlineAt);
  return outputs.some(({ error }) => error) ? readSome(deps, () => true, deadlineAt) : outputs;
}

async function readSome(
  deps: FirstDeps,
  isDue: (request: SecretRequest) => boolean,
  deadlineAt: number | undefined,
): Promise<Output[]> {
  const { reader, plan } = deps;
  const failures = new Map<string, InitError>();
  // A read that was started ahead counts as a failure only once a template gets to it, so the errors keep their order.
  const ahead = new Map<string, Promise<void>>();
  let isRendered = false;
  const load = (requested: RequestedSecret) =>
    reader.load(requested, deadlineAt, () => isRendered || failures.size > 0);
  const readAhead = (request: SecretRequest) => {
    const key = requestKey(request);
    if (ahead.has(key) || reader.answers.get(key) !== undefined) return;
    const loading = load({ request, optional: false });
    loading.catch(() => {});
    ahead.set(key, loading);
  };
  const tryRead = (requested: RequestedSecret) =>
    (ahead.get(requestKey(requested.request)) ?? load(requested)).catch((error: unknown) => {
      if (!(error instanceof InitError)) throw error;
      failures.set(requestKey(requested.request), error);
    });
  const unread = requestedSecrets(plan).filter(
    ({ request }) => !reader.answers.has(requestKey(request)),
  );
  await Promise.all(unread.filter(({ request }) => isDue(request)).map(tryRead));

  const outputs = await renderOutputs(deps, async (requested, upcoming) => {
    const key = requestKey(requested.request);
    if (!isDue(requested.request)) throw POSTPONED;
    // If the token has limited uses, the order of the requests decides which of them fails.
    if (reader.access.login.uses === 0)
      upcoming((next) => isDue(next) && !failures.has(requestKey(next))).forEach(readAhead);
    if (!failures.has(key)) await tryRead(requested);
    if (failures.has(key)) throw failures.get(key);
  });
  isRendered = true;
  await Promise.allSettled(ahead.values());
  // An output stops at its first problem, so the failed reads can add to these.
  const [first, ...others] = [
    ...outputs.flatMap(({ error }) => (error && error !== POSTPONED ? error : [])),
    ...unread.flatMap(({ request }) => failures.get(requestKey(request)) ?? []),
  ];
  if (first !== undefined) throw mergeErrors(first, ...others);
  return outputs;
}

function mayCreateLease({ path, args }: SecretRequest): boolean {
  return args !== undefined || looksLikeAction(path);
}
