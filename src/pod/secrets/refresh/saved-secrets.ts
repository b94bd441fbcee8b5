import { hash } from 'node:crypto';
import type { Clock } from '../../../shared/base/clock.ts';
import type { Secret } from '../../../shared/base/secret.ts';
import type { PodSecretsDeps } from '../../context/pod-secrets.ts';
import { AppGate } from '../../credential/app-gate.ts';
import { fromUnixTime, stateFile, toUnixTime } from '../../credential/state-file.ts';
import { fieldsOf, keepDigits, type SecretAnswer } from '../read/answer.ts';
import type { RequestedSecret } from '../read/request.ts';
import { type FieldReference, fieldsByContent } from '../write/field-references.ts';
import { answersIn, type Output, type OutputSource } from '../write/outputs.ts';
import type { RenderedFile } from '../write/render.ts';
import type { ReplacedValue } from './app-variables.ts';
import { expiresAt } from './due-time.ts';

/** The state that a restarted sidecar needs to continue where its last run ended. */
export interface SecretsState {
  /** The latest answer to each request, including answers that could not be rendered into an output. */
  readonly latest: ReadonlyMap<string, SecretAnswer | undefined>;
  /** The files and variables that were rendered from Vault's answers. */
  readonly outputs: readonly Output[];
  /** The old values of variables, which the running app may still be using. */
  readonly replacedValues: readonly ReplacedValue[];
  /** The changed files for which the app has not yet confirmed a notification at NOTIFY_URL. */
  readonly pendingNotifications: readonly string[];
  /** The answers whose leases belong to an earlier token, and expire with that token. */
  readonly inherited: WeakSet<SecretAnswer>;
}

/**
 * The stored format of SecretsState, whose keys must not be renamed. An answer is referenced by its index in `answers`,
 * times are Unix times, and null means Infinity.
 */
interface SavedState {
  readonly tokenHash: string;
  readonly tokenEndsAt: number | null;
  /** The pod's IP addresses. State that was saved up to 1.0.0-rc.2 has none. */
  readonly addresses?: readonly string[];
  readonly answers: readonly (SecretAnswer & { readonly isInherited: boolean })[];
  readonly latest: readonly { readonly key: string; readonly answer: number | undefined }[];
  readonly outputs: readonly (Pick<Output, 'name' | 'isVariable'> & {
    readonly files: readonly SavedFile[];
    readonly sources: readonly (RequestedSecret & { readonly answer: number | undefined })[];
  })[];
  /** This key stores `replacedValues`. */
  readonly formerValues: readonly ReplacedValue[];
  /** This key stores `pendingNotifications`. */
  readonly untold: readonly string[];
}

/** Version 1 of the format has only `base64`. */
type SavedFile = Omit<RenderedFile, 'content'> & (FieldReference | { readonly base64: string });
const FORMAT_VERSION = 2;

/** Carries the secrets over from one run of the sidecar to the next, and within a run from one token to the next. */
export interface SecretsStore {
  /** Whether the pod has other addresses than in the last run. All its containers have then stopped in between. */
  readonly isInNewSandbox: boolean;
  /** Since when a dead secret has kept the apps from starting, or Infinity if none does. */
  readonly blockedSince: () => number;
  /**
   * Returns the saved state. It is empty before the app has started, and after a restart without STATE_PATH.
   * @param token the token that will read the secrets from now on
   */
  restore(token: Secret): SecretsState;
  /** Returns the files and variables that were saved last. */
  outputs(): readonly Output[];
  save(state: SecretsState, token: Secret, tokenEndsAt: number): void;
  /** Records that the token ends now, if the saved state is that token's. Returns whether it has leases. */
  endLeasesOf(token: Secret): boolean;
}

/** The store also lets the apps start only while the secrets in the files last. */
export function secretsStore(deps: PodSecretsDeps): SecretsStore {
  const { clock, settings } = deps;
  const gate = new AppGate(deps, 'secrets');
  const file = stateFile(deps, 'secrets.json', FORMAT_VERSION);
  const addresses = (settings.statePath && deps.ownAddresses?.()) || [];
  const hashOf = (token: Secret) => hash('sha256', token.reveal());
  // `keepDigits` is a reviver for JSON.parse, which keeps the numbers in a secret exactly as Vault sent them.
  let load = () => file.read(keepDigits) as SavedState | undefined;
  /** Work that is still under way can save once more, which must not revive this token's leases. */
  let endedHash: string | undefined;
  const tellGate = ({ outputs }: SecretsState, tokenEndsAt?: number) =>
    gate.keepOpenUntil(Math.min(...answersIn(outputs).map((one) => expiresAt(one, tokenEndsAt))));
  const save: SecretsStore['save'] = (state, token, endsAt) => {
    const tokenHash = hashOf(token);
    const tokenEndsAt = tokenHash === endedHash ? Math.min(endsAt, clock.now()) : endsAt;
    const content = () => ({
      tokenHash,
      addresses,
      tokenEndsAt: toUnixTime(clock, tokenEndsAt),
      ...encode(clock, state),
    });
    // A later `restore` in this process uses the state in memory, so it works without STATE_PATH.
    load = content;
    file.write(content);
    tellGate(state, tokenEndsAt);
  };
  const atStart = load();
  if (atStart !== undefined) tellGate(decode(clock, atStart, false));
  const before = atStart?.addresses ?? [];
  return {
    isInNewSandbox: before.length > 0 && !before.some((one) => addresses.includes(one)),
    blockedSince: () => gate.closedSince,
    restore(token) {
      // An ordinary init container ignores saved state: it runs before the app, so no secret is in use yet.
      const saved = settings.keepRenewing ? load() : undefined;
      // A run that wrote no files has saved only leases, which were revoked with its token.
      if (saved?.outputs.length) return decode(clock, saved, saved.tokenHash === hashOf(token));
      return {
        latest: new Map(),
        outputs: [],
        replacedValues: [],
        pendingNotifications: [],
        inherited: new WeakSet(),
      };
    },
    outputs() {
      const saved = load();
      return saved === undefined ? [] : decode(clock, saved, false).outputs;
    },
    save,
    endLeasesOf(token) {
      const saved = load();
      if (saved?.tokenHash !== hashOf(token)) return false;
      endedHash = saved.tokenHash;
      save(decode(clock, saved, true), token, clock.now());
      return saved.answers.some(({ lifetime }) => lifetime.kind === 'leased');
    },
  };
}

function encode(clock: Clock, state: SecretsState): Omit<SavedState, 'tokenHash' | 'tokenEndsAt'> {
  const { latest, outputs, replacedValues, pendingNotifications, inherited } = state;
  const answers = [...new Set([...latest.values(), ...answersIn(outputs)])].filter(
    (answer) => !!answer,
  );
  return {
    answers: answers.map((answer) => ({
      ...answer,
      endsAt: toUnixTime(clock, answer.endsAt),
      isInherited: inherited.has(answer),
    })),
    latest: [...latest].map(([key, answer]) => ({
      key,
      answer: answer && answers.indexOf(answer),
    })),
    outputs: outputs.map((output) => ({
      name: output.name,
      isVariable: output.isVariable,
      files: encodeFiles(output),
      sources: output.sources.map((source) => ({
        ...source,
        answer: source.answer && answers.indexOf(source.answer),
      })),
    })),
    untold: pendingNotifications,
    formerValues: replacedValues.map((value) => ({
      ...value,
      replacedAt: toUnixTime(clock, value.replacedAt),
      endsAt: toUnixTime(clock, value.endsAt),
    })),
  };
}

function encodeFiles(output: Output): SavedFile[] {
  const references = fieldsByContent(output);
  return output.files.map(({ path, mode, content }) => {
    const reference = references.get(content);
    if (reference !== undefined) return { path, mode, ...reference };
    return {
      path,
      mode,
      // As a getter, this keeps only one file's text in memory at a time.
      get base64() {
        return Buffer.from(content).toString('base64');
      },
    };
  });
}

function decodeFile(file: SavedFile, sources: readonly OutputSource[]): RenderedFile {
  const { path, mode } = file;
  if ('base64' in file) return { path, mode, content: Buffer.from(file.base64, 'base64') };
  const answer = sources[file.source]?.answer;
  return { path, mode, content: String(answer && fieldsOf(answer)[file.field]) };
}

function decode(clock: Clock, saved: SavedState, isSameToken: boolean): SecretsState {
  // A new token cannot renew the leases of the saved token, so they end when the saved token expires.
  const leasesEndAt = isSameToken ? Infinity : fromUnixTime(clock, saved.tokenEndsAt);
  const restoreExpiry = (endsAt: number, isLeased: boolean) =>
    Math.min(fromUnixTime(clock, endsAt), isLeased ? leasesEndAt : Infinity);
  const inherited = new WeakSet<SecretAnswer>();
  const answers = saved.answers.map(({ isInherited, ...stored }) => {
    const isLeased = stored.lifetime.kind === 'leased';
    const lifetime = { ...stored.lifetime, ms: stored.lifetime.ms ?? Infinity };
    const answer = { ...stored, lifetime, endsAt: restoreExpiry(stored.endsAt, isLeased) };
    if (isInherited || (isLeased && !isSameToken)) inherited.add(answer);
    return answer;
  });
  return {
    latest: new Map(saved.latest.map(({ key, answer }) => [key, answers[answer ?? -1]])),
    outputs: saved.outputs.map((output) => {
      const sources = output.sources.map((one) => ({ ...one, answer: answers[one.answer ?? -1] }));
      return { ...output, files: output.files.map((file) => decodeFile(file, sources)), sources };
    }),
    pendingNotifications: saved.untold,
    replacedValues: saved.formerValues.map((value) => ({
      ...value,
      replacedAt: fromUnixTime(clock, value.replacedAt),
      endsAt: restoreExpiry(value.endsAt, value.isLeased),
    })),
    inherited,
  };
}
