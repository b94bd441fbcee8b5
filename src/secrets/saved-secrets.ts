import { createHash } from 'node:crypto';
import type { Clock } from '../base/clock.ts';
import type { Secret } from '../base/secret.ts';
import type { PodSecretsParts } from '../init/pod-secrets.ts';
import { fromUnixTime, stateFile, toUnixTime } from '../init/state-file.ts';
import { keepDigits, type SecretAnswer } from './answer.ts';
import type { ReplacedValue } from './app-variables.ts';
import { answersIn, type Output } from './outputs.ts';
import type { RequestedSecret } from './request.ts';

/** What a restarted sidecar needs to go on where its last run ended. */
export interface SecretsState {
  /** The reader's answers, some of which may not have fit into an output. */
  readonly latest: ReadonlyMap<string, SecretAnswer | undefined>;
  readonly outputs: readonly Output[];
  readonly formerValues: readonly ReplacedValue[];
  /** The files whose change the app has not confirmed at NOTIFY_URL. */
  readonly untold: readonly string[];
  /** The leases that end with the token of an earlier run. */
  readonly inherited: WeakSet<SecretAnswer>;
}

/** The same in JSON, where an answer is its index in `answers`, a time is Unix time, and null is Infinity. */
interface SavedState {
  readonly tokenHash: string;
  readonly tokenEndsAt: number | null;
  readonly answers: readonly (SecretAnswer & { readonly isInherited: boolean })[];
  readonly latest: readonly { readonly key: string; readonly answer: number | undefined }[];
  readonly outputs: readonly (Pick<Output, 'name' | 'isVariable'> & {
    readonly files: readonly { path: string; mode: number | undefined; base64: string }[];
    readonly sources: readonly (RequestedSecret & { readonly answer: number | undefined })[];
  })[];
  readonly formerValues: readonly ReplacedValue[];
  readonly untold: readonly string[];
}

/** Takes the secrets from one run of the sidecar to the next, and within a run from one token to the next. */
export interface SecretsStore {
  /**
   * An empty state before the app has started, and after a restart without STATE_PATH.
   * @param token that reads the secrets from now on
   */
  restore(token: Secret): SecretsState;
  save(state: SecretsState, token: Secret, tokenEndsAt: number): void;
}

export function secretsStore(parts: PodSecretsParts): SecretsStore {
  const { clock, settings } = parts;
  const file = stateFile(parts, 'secrets.json');
  const hashOf = (token: Secret) => createHash('sha256').update(token.reveal()).digest('hex');
  // An ordinary init container runs before the app, which holds nothing yet.
  let load = () =>
    settings.keepRenewing ? (file.read(keepDigits) as SavedState | undefined) : undefined;
  return {
    restore(token) {
      const saved = load();
      if (saved !== undefined) return decode(clock, saved, saved.tokenHash === hashOf(token));
      return {
        latest: new Map(),
        outputs: [],
        formerValues: [],
        untold: [],
        inherited: new WeakSet(),
      };
    },
    save(state, token, tokenEndsAt) {
      const content = () => ({
        tokenHash: hashOf(token),
        tokenEndsAt: toUnixTime(clock, tokenEndsAt),
        ...encode(clock, state),
      });
      load = content;
      file.write(content);
    },
  };
}

function encode(clock: Clock, state: SecretsState): Omit<SavedState, 'tokenHash' | 'tokenEndsAt'> {
  const { latest, outputs, formerValues, untold, inherited } = state;
  const answers = [...new Set([...latest.values(), ...answersIn(outputs)])].filter((one) => !!one);
  return {
    answers: answers.map((one) => ({
      ...one,
      endsAt: toUnixTime(clock, one.endsAt),
      isInherited: inherited.has(one),
    })),
    latest: [...latest].map(([key, one]) => ({ key, answer: one && answers.indexOf(one) })),
    outputs: outputs.map(({ name, isVariable, files, sources }) => ({
      name,
      isVariable,
      files: files.map(({ path, mode, content }) => ({
        path,
        mode,
        base64: Buffer.from(content).toString('base64'),
      })),
      sources: sources.map((one) => ({
        ...one,
        answer: one.answer && answers.indexOf(one.answer),
      })),
    })),
    untold,
    formerValues: formerValues.map((one) => ({
      ...one,
      replacedAt: toUnixTime(clock, one.replacedAt),
      endsAt: toUnixTime(clock, one.endsAt),
    })),
  };
}

function decode(clock: Clock, saved: SavedState, isSameToken: boolean): SecretsState {
  const leasesEndAt = isSameToken ? Infinity : fromUnixTime(clock, saved.tokenEndsAt);
  const endOf = (endsAt: number, isLeased: boolean) =>
    Math.min(fromUnixTime(clock, endsAt), isLeased ? leasesEndAt : Infinity);
  const inherited = new WeakSet<SecretAnswer>();
  const answers = saved.answers.map(({ isInherited, ...one }) => {
    const isLeased = one.lifetime.kind === 'leased';
    const lifetime = { ...one.lifetime, ms: one.lifetime.ms ?? Infinity };
    const answer = { ...one, lifetime, endsAt: endOf(one.endsAt, isLeased) };
    if (isInherited || (isLeased && !isSameToken)) inherited.add(answer);
    return answer;
  });
  return {
    latest: new Map(saved.latest.map(({ key, answer }) => [key, answers[answer ?? -1]])),
    outputs: saved.outputs.map(({ name, isVariable, files, sources }) => ({
      name,
      isVariable,
      files: files.map(({ path, mode, base64 }) => ({
        path,
        mode,
        content: Buffer.from(base64, 'base64'),
      })),
      sources: sources.map((one) => ({ ...one, answer: answers[one.answer ?? -1] })),
    })),
    untold: saved.untold,
    formerValues: saved.formerValues.map((one) => ({
      ...one,
      replacedAt: fromUnixTime(clock, one.replacedAt),
      endsAt: endOf(one.endsAt, one.isLeased),
    })),
    inherited,
  };
}
