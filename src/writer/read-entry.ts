/** Makes the content of an entry's Secrets from Vault's answers. */
import type { PlannedFile } from '../pod/secrets/plan/planned-file.ts';
import { isSecretKey } from '../pod/secrets/plan/references.ts';
import { keepDigits, type SecretAnswer } from '../pod/secrets/read/answer.ts';
import { caExpiryOf } from '../pod/secrets/read/ca-expiry.ts';
import { isGenerated, isOwnToken } from '../pod/secrets/read/lifetime.ts';
import { type RequestedSecret, typedPath } from '../pod/secrets/read/request.ts';
import type { Gap } from '../pod/secrets/template/gaps.ts';
import { isEscapedForHelm } from '../pod/secrets/template/helm-escape.ts';
import type { InCpuTurn } from '../pod/secrets/template/template.ts';
import { answersIn, type OutputDeps, renderOutputs } from '../pod/secrets/write/outputs.ts';
import { formatField } from '../pod/secrets/write/render.ts';
import type { Clock } from '../shared/base/clock.ts';
import { fieldsIn } from '../shared/base/json.ts';
import { sanitize } from '../shared/base/sanitize.ts';
import { decodeFields } from './decode-fields.ts';
import { inSource, type Trace, unusable } from './entry-error.ts';
import { type Flaw, flawOfEscape, flawOfGap, flawOfNull, idOf } from './flaws.ts';
import type { Content } from './kept-secret.ts';
import { digestOf, type Entry } from './list.ts';
import { requireIntact, requireKeyPair, requireLasting } from './never-written.ts';
import type { Expiry } from './note.ts';
import { flawOfType } from './secret-types.ts';
import { isNamedIn, isSpelledOut, type Source } from './sources.ts';
import { styleOf } from './value-style.ts';

/** Twice what a Secret can hold, in base64. The API server refuses what is in between, but far more must not fill the memory. */
const MAX_DATA_LENGTH = 2 * (4 / 3) * 2 ** 20;

export interface ReadHooks {
  /** Replaces the reader's `load`, for a caller that restricts the paths, or has yet to log in. */
  readonly guard?: (requested: RequestedSecret) => Promise<void>;
  /** Each source waits for it, and each evaluation of a template runs in it. */
  readonly inCpuTurn?: InCpuTurn;
}

interface ReadDeps extends Omit<OutputDeps, 'plan'>, ReadHooks {
  readonly clock: Clock;
  /** For each path in a template, the version of the KV engine that first answered. */
  readonly kvVersions: Map<string, number>;
}

interface Rendered {
  readonly values: readonly (readonly [key: string, value: string | Buffer, isNull: boolean])[];
  readonly answers: readonly SecretAnswer[];
  readonly gaps: readonly Gap[];
}

/**
 * Only secrets that the reader has no answer for are read from Vault.
 * @param kept a Secret whose issued keys stay as they are, so that Vault is not asked to issue others
 * @throws InitError
 */
export async function readEntry(
  deps: ReadDeps,
  entry: Entry,
  sources: readonly Source[],
  kept: Content | undefined,
): Promise<{ content: Content; flaws: Flaw[] }> {
  const data = new Map<string, string>();
  const issued = new Set<string>();
  const withToken = new Set<string>();
  /** By key, because a later source can override a null. */
  const nulls = new Map<string, Flaw>();
  let length = 0;
  const set = (key: string, base64: string, isIssued: boolean) => {
    length += base64.length - (data.get(key)?.length ?? 0);
    if (length > MAX_DATA_LENGTH)
      throw unusable('too-large', "the data exceeds Kubernetes' limit of 1 MiB for a Secret");
    data.set(key, base64);
    nulls.delete(key);
    if (isIssued) issued.add(key);
    else issued.delete(key);
  };
  const generated: SecretAnswer[] = [];
  const flaws: Flaw[] = [];
  let isMixed = false;
  for (const source of sources) {
    // Thousands of sources can use one large answer, and nothing else would let another team's work run in between.
    await deps.inCpuTurn?.(() => {});
    const trace: Trace = {};
    const { values, answers, gaps } = await render(
      { ...deps, load: tracedLoad(deps, source, kept !== undefined, trace) },
      entry,
      source,
      trace,
    ).catch((error: unknown) => Promise.reject(inSource(error, source.key, trace)));
    // The writer's own token ends with its login, so the next one must replace it.
    const own = answers.filter((answer) => isGenerated(answer) && !isOwnToken(answer));
    if (answers.some(isOwnToken)) for (const [key] of values) withToken.add(key);
    generated.push(...own);
    isMixed ||= own.length > 0 && own.length < answers.length;
    for (const [key, value, isNull] of values) {
      set(key, toBase64(value), own.length > 0);
      if (isNull && own.length === 0) nulls.set(key, flawOfNull(source.key, key));
    }
    if (source.key !== undefined && isEscapedForHelm(source.text))
      flaws.push(flawOfEscape(source.key));
    // An issued value differs each time, so an old gap could pass for a new one, and let a certificate expire.
    if (own.length > 0) continue;
    const keys = values.map(([key]) => key);
    flaws.push(...gaps.map((gap) => flawOfGap(gap, source.key, keys)));
  }
  // A note of 2.0.0 lists such a key as issued.
  const keptKeys = kept?.note.issued.filter((key) => !withToken.has(key)) ?? [];
  for (const key of keptKeys) set(key, kept?.data[key] ?? '', true);
  for (const [key, value] of Object.entries(entry.constants)) set(key, toBase64(value), false);
  const secretData = Object.fromEntries(data);
  requireKeyPair(entry, secretData);
  const ofType = flawOfType(entry, secretData);
  if (ofType) flaws.push(ofType);

  const note = {
    entry: digestOf(entry),
    keyCount: data.size,
    kv1: [...deps.kvVersions.keys()]
      .filter((path) => deps.kvVersions.get(path) === 1 && isNamedIn(sources, path))
      .sort(),
    // A key that mixes a certificate with a KV secret has to follow that secret, so no other process can keep it.
    issued: isMixed ? [] : [...issued].sort(),
    expiry: kept ? kept.note.expiry : firstExpiry(generated, deps.clock),
    flaws: flaws.length > 0 ? flaws.map(idOf).sort() : undefined,
  };
  // The note needn't list the nulls, because a key that was null before still has the same value.
  return { content: { data: secretData, note }, flaws: [...flaws, ...nulls.values()] };
}

class WouldIssueError extends Error {}

type Load = (requested: RequestedSecret) => Promise<void>;

/** @param skipsIssuing whether a source that would have Vault issue something gives no values instead */
function tracedLoad(
  { reader, guard }: ReadDeps,
  source: Source,
  skipsIssuing: boolean,
  trace: Trace,
): Load {
  return (requested) => {
    const { request } = requested;
    if (skipsIssuing && request.args !== undefined) return Promise.reject(new WouldIssueError());
    if (!isSpelledOut(request, source)) trace.isComputed = true;
    reader.onRefusal = ({ words }) => {
      trace.refusal = { path: typedPath(request), words };
    };
    return guard?.(requested) ?? reader.load(requested);
  };
}

async function render(
  { load, ...deps }: ReadDeps & { readonly load: Load },
  entry: Entry,
  source: Source,
  trace: Trace,
): Promise<Rendered> {
  const { key, file } = source;
  const gaps: Gap[] = [];
  let isNull = false;
  const onNull = () => {
    isNull = true;
  };
  const files = [observed(file, (gap) => gaps.push(gap), onNull, deps.inCpuTurn)];
  const [output] = await renderOutputs({ ...deps, plan: { files } }, load).catch(
    (error: unknown) => (error instanceof WouldIssueError ? [] : Promise.reject(error)),
  );
  if (output === undefined) return { values: [], answers: [], gaps };
  // Another source may have loaded the answer.
  if (output.sources.some(({ request }) => !isSpelledOut(request, source))) trace.isComputed = true;
  const answers = answersIn([output]);
  answers.forEach(requireLasting);
  for (const used of output.sources) requireIntact(used, deps.kvVersions);
  if (output.error) throw output.error;
  const content = output.files[0]?.content ?? '';
  const values =
    key === undefined
      ? splitFields(entry, decodeFields(content), answers)
      : [[key, content, isNull] as const];
  return { values, answers, gaps };
}

/** Makes the rendering report each missing field that a template prints, and a single field that is null. */
function observed(
  file: PlannedFile,
  onGap: (gap: Gap) => void,
  onNull: () => void,
  inCpuTurn: InCpuTurn | undefined,
): PlannedFile {
  const { source } = file;
  if (source.kind === 'template')
    return { ...file, source: { ...source, template: { ...source.template, onGap, inCpuTurn } } };
  if (source.kind !== 'secret') return file;
  const format = (field: string, value: unknown) => {
    if (value === null) onNull();
    return (source.format ?? formatField)(field, value);
  };
  return { ...file, source: { ...source, format } };
}

/** Turns the JSON object from a source in `from` into keys. */
function splitFields(
  entry: Entry,
  json: string,
  answers: readonly SecretAnswer[],
): Rendered['values'] {
  if (Object.keys(fieldsIn(json)).length === 0) {
    throw unusable(
      'no-fields',
      'a source in from has no fields: add them in Vault, or use keys for a single value',
    );
  }
  // A static role's ttl counts down, and would change the Secret at each refresh.
  const hasCountdown = answers.some(({ lifetime }) => lifetime.kind === 'rotated');
  const { format } = styleOf(entry);
  return Object.entries(JSON.parse(json, keepDigits)).flatMap(([key, value]) => {
    if (!isSecretKey(key)) {
      throw unusable(
        'invalid-field-name',
        `a Secret can't have the key "${sanitize(key)}": list the fields below keys, with other names`,
      );
    }
    return hasCountdown && key === 'ttl'
      ? []
      : [[key, format(key, value), value === null] as const];
  });
}

function toBase64(value: string | Buffer): string {
  return Buffer.from(value).toString('base64');
}

/** Each answer's times are converted only once. The two clocks drift apart, and a new time would change the Secret. */
const expiries = new WeakMap<SecretAnswer, Expiry>();

function firstExpiry(generated: readonly SecretAnswer[], clock: Clock): Expiry | undefined {
  const [first] = generated
    .filter(({ lifetime }) => lifetime.kind === 'expiring')
    .sort((a, b) => replacedAt(a) - replacedAt(b));
  if (first === undefined) return undefined;
  const onWallClock = (at: number) => Math.ceil(at - clock.now() + clock.wallClock());
  const expiry = expiries.get(first) ?? {
    renewAt: onWallClock(replacedAt(first)),
    expiresAt: onWallClock(first.endsAt),
  };
  expiries.set(first, expiry);
  const caExpiresAt = caExpiryOf(generated);
  return { ...expiry, ...(caExpiresAt && { caExpiresAt }) };
}

/** When an answer is due, on the monotonic clock. */
export function replacedAt({ lifetime: { kind, ms }, endsAt }: SecretAnswer): number {
  if (kind === 'expiring') return endsAt - ms / 2;
  return kind === 'rotated' ? endsAt : Infinity;
}
