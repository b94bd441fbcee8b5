import { createHash } from 'node:crypto';
import type { Clock } from '../base/clock.ts';
import type { Secret } from '../base/secret.ts';
import { restoredTime, type StateFileParts, savedTime, stateFile } from '../init/state-file.ts';
import { keepDigits, type SecretAnswer } from './answer.ts';
import type { FormerValue } from './held-variables.ts';
import { answersIn, type Output } from './outputs.ts';
import type { Wanted } from './request.ts';

/** What a restarted sidecar needs to go on where its last run ended. */
export interface SecretsState {
  /** The reader's answers, some of which may not have fit into an output. */
  readonly latest: ReadonlyMap<string, SecretAnswer | undefined>;
  readonly outputs: readonly Output[];
  readonly formerValues: readonly FormerValue[];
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
    readonly sources: readonly (Wanted & { readonly answer: number | undefined })[];
  })[];
  readonly formerValues: readonly FormerValue[];
  readonly untold: readonly string[];
}

export interface SecretsFile {
  /** An empty state in the first run, and without STATE_PATH. */
  restore(): SecretsState;
  save(state: SecretsState, tokenEndsAt: number): void;
}

/** @param token that this run reads secrets with */
export function secretsFile(parts: StateFileParts, token: Secret): SecretsFile {
  const { clock } = parts;
  const file = stateFile(parts, 'secrets.json');
  const tokenHash = createHash('sha256').update(token.reveal()).digest('hex');
  return {
    restore() {
      const saved = file.read(keepDigits) as SavedState | undefined;
      if (saved !== undefined) return decode(clock, saved, saved.tokenHash === tokenHash);
      return {
        latest: new Map(),
        outputs: [],
        formerValues: [],
        untold: [],
        inherited: new WeakSet(),
      };
    },
    save: (state, tokenEndsAt) =>
      file.write(() => ({
        tokenHash,
        tokenEndsAt: savedTime(clock, tokenEndsAt),
        ...encode(clock, state),
      })),
  };
}

function encode(clock: Clock, state: SecretsState): Omit<SavedState, 'tokenHash' | 'tokenEndsAt'> {
  const { latest, outputs, formerValues, untold, inherited } = state;
  const answers = [...new Set([...latest.values(), ...answersIn(outputs)])].filter((one) => !!one);
  return {
    answers: answers.map((one) => ({
      ...one,
      endsAt: savedTime(clock, one.endsAt),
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
      replacedAt: savedTime(clock, one.replacedAt),
      endsAt: savedTime(clock, one.endsAt),
    })),
  };
}

function decode(clock: Clock, saved: SavedState, isSameToken: boolean): SecretsState {
  const leasesEndAt = isSameToken ? Infinity : restoredTime(clock, saved.tokenEndsAt);
  const endOf = (endsAt: number, isLeased: boolean) =>
    Math.min(restoredTime(clock, endsAt), isLeased ? leasesEndAt : Infinity);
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
      replacedAt: restoredTime(clock, one.replacedAt),
      endsAt: endOf(one.endsAt, one.isLeased),
    })),
    inherited,
  };
}
