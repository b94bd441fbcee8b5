/** Why an init container has failed or is waiting, in fields from which the controllers compose a warning. */

import { shortened } from '../base/bounded.ts';
import { count, fields, text as textOf } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import type { Secret } from '../base/secret.ts';
import { TIMEOUTS } from '../base/timeouts.ts';
import { type MissingGrant, parseGrant, withoutGrant } from './grant.ts';
import {
  describeMistakes,
  MAX_MISTAKES,
  type Mistake,
  type MistakeKind,
  parseMistakes,
} from './mistakes.ts';

/** Why Vault has not served a request, in the cases that have a remedy of their own. `throttled` is any other 429. */
export const VAULT_CAUSES = [
  'sealed',
  'bad-certificate',
  'internal-error',
  'rate-quota',
  'throttled',
  ...TIMEOUTS,
] as const;

export type VaultCause = (typeof VAULT_CAUSES)[number];

/**
 * The kubelet is too old for variables, no grant can allow a path, the text suggests a rule for a Vault policy, or the auth
 * mount can't verify any new token of the cluster.
 */
const CAUSES = [
  'old-kubelet',
  'needs-own-role',
  'missing-rule',
  'untrusted-token',
  ...VAULT_CAUSES,
] as const;

export interface Diagnosis {
  /** For people. It does not mention the grant. */
  readonly text: string;
  readonly grant?: MissingGrant | undefined;
  readonly cause?: (typeof CAUSES)[number] | undefined;
  /** All that the text says, as fields. Without them, the controllers quote the text. */
  readonly mistakes?: readonly Mistake[] | undefined;
  /** The number of mistakes that did not fit into the list. */
  readonly more?: number | undefined;
  /** Whether the init container keeps trying instead of exiting. */
  readonly waits?: boolean | undefined;
}

export function diagnose(...mistakes: readonly Mistake[]): Diagnosis {
  const { message, remedy } = describeMistakes(mistakes);
  return { text: remedy ? `${message}: ${String(remedy)}` : message, mistakes };
}

const MISTAKES_OF_A_VERSION: readonly MistakeKind[] = [
  'missing-field',
  'missing-key',
  'unknown-field',
  'value-binary',
  'value-too-large',
  'value-with-crlf',
  'value-with-quote',
];

/**
 * Whether Vault has a version of a secret that lacks a field, is unusable or is deleted. A secret or role that doesn't
 * exist, and an outage, say nothing about any version.
 */
export function blamesVersion({ mistakes = [] }: Diagnosis): boolean {
  return mistakes.some(({ kind, version }) => MISTAKES_OF_A_VERSION.includes(kind) || version);
}

/** These limits keep a diagnosis within an answer to a push, a termination message and an Event. */
export const MAX_TEXT_LENGTH = 600;
const MAX_MISTAKES_BYTES = 1_200;

/** Shortens a pod's text by whole clauses, as long as the first one fits. */
export function fitText(
  text: string,
  longest = MAX_TEXT_LENGTH,
  source = "the init container's log",
): string {
  if (text.length <= longest) return text;
  const rest = `; ${source} has the rest`;
  const room = longest - rest.length;
  const end = text.lastIndexOf('; ', room);
  return shortened(end > 0 ? text.slice(0, end) : text, room) + rest;
}

/** Returns the fields for as many of the mistakes as may be sent. */
export function fitMistakes({ mistakes = [] }: Diagnosis): Pick<Diagnosis, 'mistakes' | 'more'> {
  const sent = mistakes.slice(0, MAX_MISTAKES);
  while (JSON.stringify(sent).length > MAX_MISTAKES_BYTES) sent.pop();
  return { mistakes: parseMistakes(sent), more: mistakes.length - sent.length || undefined };
}

/**
 * Reads and sanitises what a pod has sent. A pod can send anything, so invalid fields are left out. So is an unknown
 * cause, which a newer init container may send.
 * @param message ends with the grant, if the fields have one
 */
export function readDiagnosis(
  message: string,
  json?: unknown,
  secrets: readonly Secret[] = [],
): Diagnosis {
  const sent = fields(json);
  const grant = parseGrant(sent['grant'], secrets);
  const cause = CAUSES.find((known) => known === sent['cause']);
  const mistakes = parseMistakes(sent['mistakes'], secrets);
  const text = textOf(sent['text']) ?? (grant ? withoutGrant(message) : message);
  return {
    text: fitText(sanitize(text, secrets, 2 * MAX_TEXT_LENGTH)),
    ...(grant && { grant }),
    ...(cause && { cause }),
    ...(mistakes && { mistakes, more: count(sent['more']), waits: sent['waits'] === true }),
  };
}
