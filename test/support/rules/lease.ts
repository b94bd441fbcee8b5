import assert from 'node:assert/strict';
import { LeaseCore } from '../../../src/controller/election/lease/core.ts';
import {
  DEFAULT_TIMES,
  type LeaseAction,
  type LeaseInput,
} from '../../../src/controller/election/lease/messages.ts';
import { supersedes } from '../../../src/controller/raft/election/claim.ts';
import {
  FinalKubeError,
  type KubeError,
  RetryableKubeError,
} from '../../../src/shared/kube/api/kube-error.ts';
import type { KubeLease } from '../../../src/shared/kube/leader-lease.ts';
import { type Inputs, numbers, option, type Subject, type Words } from './rules.ts';

/** A Lease core whose identity is `us`. Renewals each second make its rules easier to follow. */
export function leaseCore(given: Words, random: () => number): Subject<LeaseInput> {
  const times = { ...DEFAULT_TIMES, renewEveryMs: 1_000, ...numbers(given) };
  const core = new LeaseCore({ ...times, identity: 'us', peer: 'us:1', supersedes });
  const step = (input: LeaseInput, now: number) => core.step(input, now, random()).filter(isNews);
  return { inputs: INPUTS, step, nextWake: () => core.nextWake() };
}

/** Each renewal reports its time, and each change of the holder follows from the Lease. */
function isNews(action: LeaseAction): boolean {
  return action.kind !== 'report' || !['renewed', 'holder'].includes(action.report.kind);
}

const INPUTS: Inputs<LeaseInput> = {
  ...apiServerInputs(toLease),
  wake: () => ({ kind: 'wake' }),
  campaign: (words) => ({ kind: 'campaign', claim: option(words, 'claim') }),
  'step-down': () => ({ kind: 'step-down' }),
  'hand-over': () => ({ kind: 'hand-over' }),
  gone: ([holder = '']) => ({ kind: 'holder-gone', holder }),
  silent: ([holder = '']) => ({ kind: 'holder-silent', holder }),
};

function toLease([version = '', name, ...words]: Words): KubeLease {
  const holder = name === 'none' ? undefined : name;
  return {
    uid: option(words, 'uid') ?? 'u',
    // A list can be newer than the Lease in it.
    version: option(words, 'lease') ?? version,
    holder,
    transitions: Number(option(words, 'transitions') ?? 0),
    peer: holder === undefined || words.includes('nopeer') ? undefined : `${holder}:1`,
    isTakenByProbe: words.includes('marked'),
    claim: option(words, 'claim'),
  };
}

/** What the watch shows, and the answers to requests by their number. */
export function apiServerInputs<Lease>(parse: (words: Words) => Lease) {
  const found = (words: Words) => (words.includes('absent') ? undefined : parse(words));
  return {
    seen: (words: Words) =>
      ({ kind: 'seen', sight: { version: words[0] ?? '', lease: found(words) } }) as const,
    read: ([request, ...words]: Words) =>
      ({ kind: 'read', request: Number(request), lease: found(words) }) as const,
    written: ([request, ...words]: Words) =>
      ({ kind: 'written', request: Number(request), lease: parse(words) }) as const,
    failed: ([request, ...words]: Words) =>
      ({ kind: 'failed', request: Number(request), error: toError(words) }) as const,
  };
}

function toError([kind, ...words]: Words): KubeError {
  if (kind === 'forbidden' || kind === 'notFound' || kind === 'conflict' || kind === 'rejected') {
    return new FinalKubeError(kind, 'ask', kind);
  }
  assert.ok(kind === 'throttled' || kind === 'server' || kind === 'unreachable', kind);
  return new RetryableKubeError(kind, 'ask', kind, { retryAfterMs: numbers(words)['after'] ?? 0 });
}
