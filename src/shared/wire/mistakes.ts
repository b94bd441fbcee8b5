/**
 * The everyday mistakes that keep a pod from starting. A pod sends them as fields, and the controllers put them into
 * words. The pod's owner controls those fields, so each must be a single word, which cannot hold a command.
 */

import { type AssignedAdvice, forApp, forPlatform } from '../base/advice.ts';
import { elements, fields } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import type { Secret } from '../base/secret.ts';
import { A_REAL_SECRET } from './from-vault.ts';
import { isGrantable } from './grant.ts';
import { RAISE_MEMORY_LIMIT } from './raise-memory.ts';

const NO_DETAILS = {
  /** The variable, file or Secret that is affected. */
  name: '',
  /** As the user has typed it. */
  path: '',
  field: '',
  /** `null` if the field counts as missing because that is its value. */
  found: '',
  /** The path or field that was probably meant. */
  suggestion: '',
  /** The pod's own folder in Vault, with a slash at its end. */
  folder: '',
  role: '',
  /** The path in a rule for a Vault policy. */
  rule: '',
  /** If a secret is missing because it was deleted: its path for `vault kv`, and the deleted version. */
  secret: '',
  version: '',
};

type Details = Readonly<typeof NO_DETAILS>;

export type Mistake = { readonly kind: MistakeKind } & {
  readonly [Key in keyof Details]?: string | undefined;
};

interface Wording {
  readonly subject: string;
  /** Completes the sentence. Mistakes that agree in this are listed together, with `plural` if there is one. */
  readonly predicate: string;
  readonly plural?: string;
  readonly remedy: AssignedAdvice | undefined;
  /** Without it, the owner is that of the failure's reason. */
  readonly owner?: 'platform' | undefined;
}

const unfitValue =
  (what: string) =>
  ({ name }: Details): Wording => ({
    subject: `the value of ${name}`,
    predicate: ` has ${what}, which the kubelet cannot pass in an environment variable`,
    plural: ` have ${what}, which the kubelet cannot pass in an environment variable`,
    remedy: forApp`request it as a file with vault-secrets, or use ${A_REAL_SECRET}`,
  });

const pathIs =
  (state: string, remedy: Wording['remedy'], owner?: Wording['owner']) =>
  ({ path }: Details): Wording => ({
    subject: path,
    predicate: ` is ${state}`,
    plural: ` are ${state}`,
    remedy,
    owner,
  });

const missingRule =
  (capability: string, caveat = '') =>
  (it: Details): Wording =>
    pathIs(
      `not permitted for the role ${it.role}`,
      forPlatform`add path "${it.rule}" { capabilities = ["${capability}"] } to a Vault policy that only this role has${caveat}`,
    )(it);

/**
 * Whether a path or a field seems to be meant as a pattern. Vault takes `*` literally, so this only chooses the words
 * for a request that has failed. A domain such as `*.example.com` is a common name for a certificate's secret.
 */
export function hasWildcard(name: string): boolean {
  return /\*(?!(?:\.[\w-]+){2})/.test(name);
}

export const REMOVE_PATH_WILDCARD = 'write the name of each secret, on a line of its own';
export const REMOVE_FIELD_WILDCARD =
  'write the name of each field, or request all fields as files with a line such as DIRECTORY/ = PATH';

const wildcardIn = (subject: string, remedy: string): Wording => ({
  subject,
  predicate: " has a *, but wildcards aren't supported",
  plural: " have a *, but wildcards aren't supported",
  remedy: forApp`${remedy}`,
});

const wildcardPath = ({ path }: Details): Wording => wildcardIn(path, REMOVE_PATH_WILDCARD);

/** The mistake has a name only for the line `A, B = PATH`, in which there is no field to correct. */
const lacksField =
  (remedy: AssignedAdvice) =>
  (details: Details): Wording => {
    const { name, path, field, found, suggestion } = details;
    if (found === 'null') return nullField(details);
    if (hasWildcard(field))
      return wildcardIn(`the field "${field}" of ${path}`, REMOVE_FIELD_WILDCARD);
    return {
      subject: `${path} has no field "${field}"`,
      predicate: '',
      remedy: name
        ? forApp`${remedy}, or write ${name} = ${path}#${suggestion || 'FIELD'}`
        : remedy,
    };
  };

function nullField({ path, field }: Details): Wording {
  return {
    subject: `the field "${field}" of ${path}`,
    predicate: ' is null',
    plural: ' are null',
    remedy: NAMED_VERSION.test(path)
      ? forApp`change or remove ?version= in the path`
      : forApp`set it to a value, which may be an empty string`,
  };
}

/** Vault's API wraps all fields in `data`, which users mistake for a field. */
function meansAllFields({ kind, name, field, found }: Mistake): boolean {
  return field === 'data' && !name && !found && kind !== 'missing-key';
}

const REMOVE_DATA = forApp`replace #data with the name of a field, or remove it to get all fields in a file (in a template, use .Data.data.NAME for KV version 2, and otherwise .Data.NAME)`;

function missingSecret(details: Details): Wording {
  const { name, path, secret, version } = details;
  if (hasWildcard(path) && !version) return wildcardPath(details);
  // At the start of a sentence, a plain word without quotes would get a capital.
  const subject = `${name.replace(/^[a-z]+$/, '"$&"') || 'the pod'} needs ${path}`;
  const otherVersion = NAMED_VERSION.test(path) && 'change or remove ?version= in the path';
  // The pod must not be able to add a flag or shell syntax to the command.
  if (/^\d+$/.test(version) && /^\w[\w./:@+=-]*$/.test(secret)) {
    return {
      subject,
      predicate: `, whose version ${version} is deleted`,
      remedy: forApp`${otherVersion || 'write a new version'} (or, if it was deleted by accident, run "vault kv undelete -versions=${version} ${secret}")`,
    };
  }
  return {
    subject,
    predicate: ", which doesn't exist in Vault",
    plural: ", which don't exist in Vault",
    remedy: forApp`${otherVersion || 'create it'}`,
  };
}

const WORDINGS = {
  'missing-secret': missingSecret,
  'folder-path': ({ path }) => ({
    subject: path,
    predicate: ' ends with a slash, so it refers to a folder rather than a secret',
    plural: ' end with a slash, so they refer to folders rather than secrets',
    remedy: forApp`add a secret's name to the path, and request each secret separately`,
  }),
  'missing-field': lacksField(forApp`add it`),
  /** The field stands for a key of a Secret, whose name a chart may have fixed. */
  'missing-key': lacksField(forApp`add it`),
  'missing-role': (it) =>
    hasWildcard(it.path)
      ? wildcardPath(it)
      : pathIs(
          "for a role that doesn't exist in Vault",
          forPlatform`correct the name or create the role`,
        )(it),
  /** Vault has denied the path. No advice may open it, because a policy does take `*` for a wildcard. */
  'denied-wildcard': wildcardPath,
  /** No write to Vault can add this field, because an engine generates the secret, or the path names a version. */
  'unknown-field': lacksField(forApp`specify a field that the secret contains`),
  /** The controllers advise the grant, because only they know how the installation is managed. */
  'no-grant': (it) =>
    pathIs(`outside the pod's folder${it.folder && `, ${it.folder}`}`, undefined)(it),
  'folder-denied': pathIs(
    "in the pod's folder, but Vault denies access",
    forPlatform`run kubernetes-vault doctor to see which Vault policy is missing or was changed`,
  ),
  'no-read-rule': missingRule('read'),
  'no-kv-rule': missingRule('read', ' (without data/ if the engine is not KV version 2)'),
  'no-update-rule': missingRule('update'),
  'no-engine': pathIs(
    'not in any enabled secrets engine',
    forPlatform`correct the path, or enable the engine`,
  ),
  'needs-data': pathIs('in a KV version 2 secrets engine', forApp`add data/ after the mount path`),
  'write-only': pathIs(
    'write-only',
    forApp`add an argument such as ttl=1h, which makes the request a write (in a template, an empty argument is sufficient)`,
  ),
  'read-only': pathIs(
    'read-only',
    forApp`remove the arguments, because they make the request a write`,
  ),
  rejected: pathIs('rejected by Vault', forApp`read Vault's reason in the init container's log`),
  'lease-quota': pathIs(
    'over a lease count quota',
    forPlatform`raise the quota (sys/quotas/lease-count), or revoke unused leases`,
    'platform',
  ),
  'rate-limit': pathIs(
    'over a rate limit quota',
    forPlatform`raise the quota (sys/quotas/rate-limit)`,
    'platform',
  ),
  'engine-error': pathIs(
    'failing with an error in Vault',
    forPlatform`read the error in the init container's log, and check the system behind the engine, such as its database`,
    'platform',
  ),
  'engine-timeout': pathIs(
    'taking too long in Vault',
    forPlatform`check that Vault can reach the system behind the engine, such as its database, and that both are responding`,
    'platform',
  ),
  'no-answer': pathIs(
    'unavailable, because Vault is unreachable or not serving requests',
    forPlatform`check Vault, and the network between it and the pod`,
    'platform',
  ),
  'value-too-large': unfitValue('more than 63 KiB'),
  'value-binary': unfitValue('binary data'),
  'value-with-quote': unfitValue('a single quote'),
  'value-with-crlf': unfitValue('Windows line endings'),
  'secrets-too-large': () => ({
    subject: "the pod's secrets are too large in total for the init container's memory limit",
    predicate: '',
    remedy: forApp`${RAISE_MEMORY_LIMIT}`,
  }),
  'line-without-field': ({ name, path }) => ({
    subject: `the line for ${name}`,
    predicate: ' in vault-env does not specify a field',
    plural: ' in vault-env do not specify a field',
    remedy: forApp`write ${name} = ${path}#FIELD`,
  }),
  'line-without-path': ({ name, folder }) => ({
    subject: `the line for ${name}`,
    predicate: ' has no full Vault path',
    plural: ' have no full Vault path',
    remedy: forApp`specify the full path, as in ${folder}db#password`,
  }),
  'port-in-use': () => ({
    subject: "the init container's port is in use",
    predicate: '',
    remedy: forApp`choose a free port with the annotation pod.boostport.com/vault-init-port, and also set LISTEN_PORT to it if you declare the init container yourself`,
  }),
  'no-controller': () => ({
    subject: 'the pod gave up waiting for its Vault credential',
    predicate: '',
    remedy: forPlatform`check that the controllers run, and search their log for this pod`,
    owner: 'platform',
  }),
} satisfies Record<string, (details: Details) => Wording>;

export type MistakeKind = keyof typeof WORDINGS;

export function ownerOfMistake({ kind }: Mistake): Wording['owner'] {
  const wording: Wording = WORDINGS[kind](NO_DETAILS);
  return wording.owner;
}

/** Whether a write to Vault corrects the mistake. */
export function isMissing({ kind }: Mistake): boolean {
  return kind.startsWith('missing-');
}

const NAMED_VERSION = /[?&]version=[1-9]/;

/** A write makes a new version, which doesn't help a path that names an old one. */
function canBeCreated(mistake: Mistake): boolean {
  const { path = '', field, found } = mistake;
  const meansPattern = !found && hasWildcard(field ?? path);
  return (
    isMissing(mistake) && !meansAllFields(mistake) && !meansPattern && !NAMED_VERSION.test(path)
  );
}

/** The kubelet restarts an init container that has exited, unless the pod's `restartPolicy` is `Never`. */
const AFTER_RESTART =
  ' at its next retry, within five minutes (rerun a Job or pod whose status is already Failed)';

interface Circumstances {
  /** The number of further mistakes, which are not listed. */
  readonly more?: number | undefined;
  /** Whether the init container keeps trying. If this is unknown, the remedy doesn't say what comes next. */
  readonly waits?: boolean | undefined;
}

/** Says all that is wrong in one sentence, and gives each piece of advice once. */
export function describeMistakes(
  mistakes: readonly Mistake[],
  { more = 0, waits }: Circumstances = {},
): { readonly message: string; readonly remedy: Wording['remedy'] } {
  const worded = mistakes.map((mistake) => ({ ...wordingOf(mistake), mistake }));
  const only = worded.length + more === 1 ? worded[0] : undefined;
  // A denied path or a chart's key may well be the right one, so its remedy stays.
  if (only?.remedy && only.question && !only.mistake.rule && only.mistake.kind !== 'missing-key')
    return { message: only.subject + only.predicate, remedy: forApp`${only.question}` };

  const clauses = [...Map.groupBy(worded, ({ predicate }) => predicate)].map(([predicate, all]) => {
    const subjects = all.map((it) => (it.question ? `${it.subject} (${it.question})` : it.subject));
    return listOf(subjects) + ((all.length > 1 && all[0]?.plural) || predicate);
  });
  if (more > 0) clauses.push(`the init container's log has ${more} more`);
  const remedies = worded.flatMap(({ mistake, remedy }) =>
    !only && canBeCreated(mistake) && !mistake.version
      ? forApp`create what is missing`
      : (remedy ?? []),
  );
  const [first, ...others] = new Map(remedies.map((one) => [one.text, one])).values();
  const remedy = first && others.reduce((all, one) => forApp`${all}, and ${one}`, first);
  const next = `, and the pod will start${waits ? '' : AFTER_RESTART}`;
  const outlook = waits !== undefined && mistakes.every(canBeCreated) ? next : '';
  return { message: clauses.join('; '), remedy: remedy && forApp`${remedy}${outlook}` };
}

function wordingOf(mistake: Mistake): Wording & { readonly question: string } {
  const details = { ...NO_DETAILS };
  for (const key of DETAIL_KEYS) details[key] = sanitize(mistake[key] ?? '');
  const { suggestion, field, name } = details;
  const meant = field && !suggestion.includes('/') ? `"${suggestion}"` : suggestion;
  const asks = suggestion !== '' && !(field && name) && !hasWildcard(field);
  return {
    ...WORDINGS[mistake.kind](details),
    ...(meansAllFields(mistake) && { remedy: REMOVE_DATA }),
    question: asks ? `did you mean ${meant}?` : '',
  };
}

function listOf(items: readonly string[]): string {
  return [items.slice(0, -1).join(', '), items.at(-1)].filter(Boolean).join(' and ');
}

const DETAIL_KEYS = Object.keys(NO_DETAILS) as (keyof Details)[];
/** No space, quote or colon, and nothing that a shell would run. */
const WORD = /^[\w.@/+=?~*-]{0,200}$/;
export const MAX_MISTAKES = 8;

/** Returns undefined unless every mistake is valid, because a part of the list could hide the true cause. */
export function parseMistakes(
  json: unknown,
  secrets: readonly Secret[] = [],
): Mistake[] | undefined {
  const isWord = (value: unknown) =>
    typeof value === 'string' && WORD.test(value) && sanitize(value, secrets) === value;
  const mistakes: Mistake[] = [];
  for (const { kind, ...sent } of elements(json).slice(0, MAX_MISTAKES).map(fields)) {
    const keys = DETAIL_KEYS.filter((key) => sent[key] !== undefined);
    if (!isKind(kind) || !keys.every((key) => isWord(sent[key]))) return undefined;
    // No advice of ours may open a wildcard, or Vault's own administration.
    if (typeof sent['rule'] === 'string' && !isGrantable(sent['rule'])) return undefined;
    mistakes.push({ kind, ...Object.fromEntries(keys.map((key) => [key, sent[key]])) });
  }
  return mistakes.length > 0 ? mistakes : undefined;
}

function isKind(kind: unknown): kind is MistakeKind {
  return typeof kind === 'string' && Object.hasOwn(WORDINGS, kind);
}
