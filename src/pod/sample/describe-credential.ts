import { StrictFields } from '../../shared/base/strict-fields.ts';

/** No credential, or none that can be read; the message repeats nothing of it. */
export class NoCredentialError extends Error {
  override readonly name = 'NoCredentialError';
}

/** The credential files, and the keys of their JSON that are shown. */
const KINDS = [
  {
    file: 'vault-token',
    title: 'Found Vault token...',
    keys: ['clientToken', 'accessor', 'leaseDuration', 'renewable', 'vaultAddr'],
  },
  {
    file: 'vault-secret-id',
    title: 'Found Vault secret_id...',
    keys: ['roleId', 'secretId', 'accessor', 'vaultAddr'],
  },
  {
    file: 'vault-wrapped-secret-id',
    title: 'Found wrapped Vault secret_id...',
    keys: ['roleId', 'wrappedSecretId', 'ttl', 'vaultAddr'],
  },
] as const;

const LABELS = {
  clientToken: 'Token',
  secretId: 'SecretID',
  wrappedSecretId: 'Wrapped SecretID',
  roleId: 'RoleID',
  accessor: 'Accessor',
  leaseDuration: 'Lease Duration',
  renewable: 'Renewable',
  ttl: 'TTL',
  vaultAddr: 'Vault Address',
};

/** These are shown by their beginning alone. */
const SECRETS: readonly string[] = ['clientToken', 'secretId', 'wrappedSecretId'];

/**
 * What an app was given, for people: no secret is shown whole.
 * @param read reads a file of the credentials directory; undefined where it is not there
 * @param names of the files in that directory
 * @throws NoCredentialError
 */
export function describeCredential(
  read: (name: string) => string | undefined,
  names: readonly string[] = [],
  environment: Readonly<Record<string, string | undefined>> = {},
): string {
  for (const kind of KINDS) {
    const content = read(kind.file);
    if (content === undefined) continue;
    const unreadable = () => new NoCredentialError(`${kind.file} is not a JSON object`);
    const fields = StrictFields.parse(kind.file, content, unreadable).values;
    const rows = kind.keys.map((key) => [LABELS[key], show(key, fields[key])] as const);
    const bundle = read('ca.crt') !== undefined;
    return [kind.title, ...aligned([...rows, ['CA Bundle Exists', String(bundle)]])].join('\n');
  }
  const secrets = names.filter((name) => !/^(?:\.\.|\.vault-env$|ca\.crt$)/.test(name));
  // The kubelet's file only says which variables to show. Their values are those that this process has.
  const variables = [...(read('.vault-env') ?? '').matchAll(/([\w.-]+)='[^']*'/g)].map(
    ([, name = '']) => [name, `${environment[name]?.length ?? 0} characters`] as const,
  );
  const lines = [
    ...(variables.length > 0 ? ['Found variables with secrets...', ...aligned(variables)] : []),
    ...(secrets.length > 0 ? ['Found files with secrets...', ...secrets] : []),
  ];
  if (lines.length > 0) return lines.join('\n');
  const files = KINDS.map(({ file }) => file).join(', ');
  throw new NoCredentialError(`found none of ${files}`);
}

function show(key: string, value: unknown): string {
  const whole = typeof value === 'string' ? value : JSON.stringify(value ?? null);
  if (!SECRETS.includes(key)) return whole;
  const shown = whole.slice(0, Math.min(6, Math.floor(whole.length / 4)));
  return `${shown}… (${whole.length} characters)`;
}

function aligned(rows: readonly (readonly [string, string])[]): string[] {
  const width = Math.max(...rows.map(([label]) => label.length)) + 3;
  return rows.map(([label, value]) => `${`${label}:`.padEnd(width)}${value}`);
}
