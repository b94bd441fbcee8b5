/** The words for the problems of a writer of real Secrets. The severity and the owner are in the reason's row. */
import { forPlatform, type Remedy } from '../../base/advice.ts';
import type { Explanation } from '../../base/explanation.ts';
import type { ProblemReason } from './reported-by-pods.ts';

export type EntryCause = keyof typeof BY_CAUSE;

type Wording = readonly [what: string, remedy: Remedy];

const REMOVE_ENTRIES = "remove its entries from the writer's values before the next helm upgrade";

const BY_CAUSE = {
  // These refine `entry-unusable`.
  'missing-field': [
    'the secret in Vault is missing a field that the entry reads',
    "add the field in Vault, or correct the field's name in the entry",
  ],
  'null-field': [
    'a field that the entry reads is null in Vault',
    'give the field a value, which can be an empty string',
  ],
  'no-fields': [
    'the entry reads a secret or a value that has no fields',
    'add the fields in Vault, or list a single value under keys in the entry',
  ],
  'invalid-field-name': [
    "a field's name in Vault is not a valid key for a Secret",
    'rename the field using only letters, digits, "-", "_" and ".", or list the fields under keys in the entry',
  ],
  'invalid-value': [
    "a field's value in Vault does not have the format that the entry requires, such as base64 for binaryKeys",
    'correct the value in Vault, or the entry',
  ],
  'invalid-source': [
    'the entry has a source that is not a valid PATH or PATH#FIELD',
    'correct the source in the entry',
  ],
  'invalid-template': ["the entry's template is invalid", 'correct the template'],
  'helm-escape': [
    "the entry's template is still escaped for Helm, so the Secret would get the template's text",
    'remove the escape, because the chart does not evaluate its values',
  ],
  'template-failed': [
    "the entry's template fails with the current values in Vault",
    'correct the secret in Vault, or the template',
  ],
  leased: [
    "the entry reads a secret with a lease, which would expire with the writer's token",
    'give the app the annotation pod.boostport.com/vault-as-secret instead, and remove the entry',
  ],
  generated: [
    'the entry reads a path that returns a different value each time',
    'store one value in a KV secret, and read that in the entry',
  ],
  'split-certificate': [
    'the entry would get a certificate and its private key from different requests',
    'use the same path and arguments for both',
  ],
  'key-mismatch': [
    'tls.key does not match the first certificate in tls.crt',
    "correct the pair in Vault, with the server's certificate before its CAs",
  ],
  'not-pem': [
    'the value is not in unencrypted PEM format',
    'store it in Vault as PEM, or list it under binaryKeys in the entry if it is in base64',
  ],
  'not-json': [
    'the value is not a valid JSON object',
    "use toJSON for each value in the entry's template, which escapes backslashes and quotes, or correct the JSON in Vault",
  ],
  'required-key': [
    "a key that the Secret's type requires is missing or empty",
    "add the key in Vault or in the entry, or correct the entry's type",
  ],
  'not-docker-config': [
    'the value is not a registry configuration that the kubelet can read',
    'correct it in Vault or in the template: auths must be a JSON object, in which each registry has strings for username and password, or auth in base64',
  ],
  'no-credentials': [
    'the new value has no credentials',
    "store them in Vault, or correct the fields' names",
  ],
  'not-ssh-key': [
    'the new value is not an SSH private key',
    "store the private key's whole file in Vault, with its line breaks",
  ],
  'reads-too-much': [
    'the entry reads more than 4 MiB from Vault',
    'store the values that it needs in smaller secrets',
  ],
  'not-for-all': [
    'an entry under secrets in the access file can only read a stored secret',
    forPlatform`store the value in a KV secret, or create a VaultSecret in each namespace`,
  ],

  // These refine `rejected` and `denied`, for the cluster's writer.
  'no-login': [
    "Vault refuses the writer's login",
    forPlatform`run kubernetes-vault doctor to see which Vault role or policy is missing or was changed`,
  ],
  'denied-to-writer': [
    "Vault denies the writer's own role access to a path that the entry reads",
    forPlatform`run kubernetes-vault apply, which grants the paths under secrets in the access file, or add the path to the writer's policy`,
  ],

  // These refine `secret-not-written`.
  'too-large': [
    "the data exceeds Kubernetes' limit of 1 MiB",
    'store less in the secret in Vault, or split the entry',
  ],
  immutable: [
    'the existing Secret is immutable, or has a different type than the entry',
    "correct the entry's type, or delete the Secret to have it written again",
  ],
  quota: [
    "the namespace's ResourceQuota allows no more Secrets",
    'delete Secrets that the namespace no longer needs, or raise the quota',
  ],
  'namespace-terminating': ['the namespace is being deleted', REMOVE_ENTRIES],
  // The API server answers the same whether the namespace is deleted or recreated, or only the Role is missing.
  'no-access': [
    "the API server denies the writer access, as it does when the namespace or the writer's Role in it has been deleted",
    `if the namespace is gone or another team has reused its name, ${REMOVE_ENTRIES}. Otherwise, upgrade the writer's release to restore the Role`,
  ],
} satisfies Record<string, Wording>;

/** The usual messages for these reasons describe an app's pod, or refer to a log that the Secret's team can't read. */
const BY_REASON: Readonly<Partial<Record<ProblemReason, Wording>>> = {
  expired: [
    'the value has expired and could not be replaced',
    forPlatform`check Vault and the writer's access to it`,
  ],
  denied: [
    'Vault denies the writer access to a path that the entry reads',
    forPlatform`correct the path in the entry, or, if its owners agree that every pod in the writer's namespace may read it, add a grant. Restart the writer if that is its namespace's first grant or a new policy for its role`,
  ],
  rejected: [
    "Vault rejects the entry's request",
    forPlatform`correct the entry or the secrets engine`,
  ],
  'vault-unavailable': [
    'Vault is unavailable to the writer',
    forPlatform`check Vault, and the network between it and the writer`,
  ],
  'engine-changed': [
    'the secrets engine was moved, removed or upgraded',
    "adapt the entry's path or template to the engine",
  ],
  'entry-missing': [
    'Vault has no secret at a path that the entry reads',
    'write the secret in Vault, or correct the path in the entry',
  ],
  'entry-unusable': [
    'the entry or its secret in Vault has an error',
    'correct the secret or the entry',
  ],
  'secret-not-written': [
    "the API server rejects the writer's request",
    "check the namespace's ResourceQuotas, the cluster's admission policies, and the entry",
  ],
};

/** A VaultSecret has no release, and reads with its namespace's role. The keys are causes or reasons. */
const FOR_OBJECTS: Readonly<Partial<Record<EntryCause | ProblemReason, Wording>>> = {
  denied: [
    "Vault denies the namespace's role access to a path that the entry reads",
    forPlatform`correct the path, or, if its owners agree that every pod in the namespace may read it, add a grant`,
  ],
  'helm-escape': [BY_CAUSE['helm-escape'][0], 'remove the escape'],
  'namespace-terminating': [
    BY_CAUSE['namespace-terminating'][0],
    'create the namespace again once it is gone',
  ],
  'no-access': [
    'the API server denies the writer access',
    forPlatform`run kubernetes-vault apply, or upgrade the Helm release, to restore the writer's ClusterRole`,
  ],
};

export const ENTRY_CAUSES = Object.keys(BY_CAUSE) as readonly EntryCause[];

/** Returns undefined if the reason's usual message suits a writer too. */
export function explainForWriter(
  reason: ProblemReason,
  {
    cause,
    isAbsent,
    isObject,
  }: { cause?: EntryCause | undefined } & Partial<
    Record<'isAbsent' | 'isObject', true | undefined>
  >,
): Explanation | undefined {
  const usual = cause ? BY_CAUSE[cause] : BY_REASON[reason];
  const wording = (isObject && FOR_OBJECTS[cause ?? reason]) || usual;
  if (wording === undefined) return undefined;
  const [what, remedy] = wording;
  const effect = `so the Secret ${isAbsent ? 'has not been created' : 'is not updated'}`;
  return { message: reason === 'expired' ? what : `${what}, ${effect}`, remedy };
}
