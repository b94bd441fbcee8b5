/**
 * Refuses a change that is too large for Vault. The limits are settings of the server, of its storage and of any gateway,
 * and few tokens can read them. So Vault gets harmless requests of the same size, at a path that every run already uses.
 */
import type { Fields } from '../../../shared/base/json.ts';
import {
  isVaultError,
  type VaultError,
  vaultFailure,
} from '../../../shared/vault/client/vault-error.ts';
import { FEWER_NAMES, FEWER_RULES, jsonBytes, jsonStrings } from '../access/request-size.ts';
import type { AdminSession } from '../caller/admin-session.ts';
import type { Change, Step } from './change.ts';
import { Refusal } from './refusal.ts';

const HARMLESS_PATH = 'sys/capabilities-self';
/** A smaller request isn't tried. The lowest defaults are OpenBao's 1,000 strings, and DynamoDB's 400 KB for an entry. */
const SMALL = { strings: 100, bytes: 64 * 1_024 };

interface Write {
  /** Such as `The policy prod-controllers`. */
  readonly subject: string;
  readonly body: Fields;
  /** How to make it smaller. */
  readonly remedy: string;
}

/** @throws Refusal */
export async function refuseTooLarge(session: AdminSession, steps: readonly Step[]): Promise<void> {
  const writes = steps.flat().flatMap((change) => writeOf(change) ?? []);
  const withMostStrings = largest(writes, jsonStrings, SMALL.strings);
  const longest = largest(writes, jsonBytes, SMALL.bytes);
  for (const write of new Set([withMostStrings, longest])) {
    if (write !== undefined) await requireAccepted(session, write);
  }
  if (longest !== undefined) await requireStorable(session, longest);
}

function writeOf(change: Change): Write | undefined {
  if (change.kind === 'change-policy' && change.after !== undefined) {
    const body = { policy: change.after };
    return { subject: `The policy ${change.name}`, body, remedy: FEWER_RULES };
  }
  if (change.kind !== 'write') return undefined;
  const { path, body } = change;
  const remedy = 'bound_claims' in body ? FEWER_NAMES : 'Remove some of your own additions to it';
  return { subject: `The request for ${path}`, body, remedy };
}

function largest(
  writes: readonly Write[],
  sizeOf: (body: Fields) => number,
  minimum: number,
): Write | undefined {
  return writes
    .map((write) => ({ write, size: sizeOf(write.body) }))
    .filter(({ size }) => size > minimum)
    .toSorted((one, other) => other.size - one.size)[0]?.write;
}

/** Vault checks the size before it looks at the path. A body that passes is then rejected, because it has no `paths`. */
async function requireAccepted(session: AdminSession, write: Write): Promise<void> {
  const answer = await session.write(HARMLESS_PATH, write.body).catch(vaultFailure);
  if (!isVaultError(answer)) return;
  const limit = limitIn(answer);
  if (limit === undefined) {
    if (answer.retryable) throw answer;
    return;
  }
  const strings = jsonStrings(write.body).toLocaleString('en');
  const size = answer.reason === 'too-many-strings' ? `${strings} strings` : kibibytes(write);
  throw new Refusal(
    `${write.subject} has ${size}, which is more than Vault accepts:`,
    `  ${answer.detail}`,
    `${write.remedy}. Or raise ${limit}.`,
  );
}

/** Returns undefined if the error isn't about the request's size. */
function limitIn({ reason, status }: VaultError): string | undefined {
  if (reason === 'too-many-strings') return "max_request_json_strings in OpenBao's listener";
  if (reason === 'string-too-long') return "max_json_string_value_length in Vault's listener";
  if (reason === 'json-too-large') return "the limits for JSON in Vault's listener";
  if (status === 413)
    return "the size limit of the gateway, or max_request_size in Vault's listener";
  return undefined;
}

/** Each path must stay below the limit for one string. */
const BYTES_PER_PATH = 32 * 1_024;

/** The answer repeats the paths, and Vault stores a wrapped answer until it expires. */
async function requireStorable(session: AdminSession, write: Write): Promise<void> {
  const bytes = jsonBytes(write.body);
  const paths = Array.from({ length: Math.ceil(bytes / BYTES_PER_PATH) }, (_, at) =>
    `${at}`.padEnd(Math.min(BYTES_PER_PATH, bytes - at * BYTES_PER_PATH), 'x'),
  );
  const store = (some: readonly string[]) =>
    session.storeAnswerBriefly(HARMLESS_PATH, { paths: some }).catch(vaultFailure);
  const failure = await store(paths);
  // Only Vault's log has the cause, so a small answer must show that it is the size. A policy may also forbid wrapping.
  if (failure?.status !== 500 || (await store(['x'])) !== undefined) return;
  throw new Refusal(
    `${write.subject} has ${kibibytes(write)}, and Vault has failed to store a test entry of that size.`,
    `${write.remedy}. Or raise the limit of Vault's storage, which for Raft is max_entry_size, with a default of 1,024 KiB.`,
  );
}

function kibibytes({ body }: Write): string {
  return `${Math.ceil(jsonBytes(body) / 1_024).toLocaleString('en')} KiB`;
}
