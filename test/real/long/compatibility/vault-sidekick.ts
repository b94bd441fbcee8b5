/** The fields of vault-sidekick's struct that its format `kubernetes-vault` fills or misreads. */
const FIELDS: Readonly<Record<string, 'string' | 'integer' | 'boolean'>> = {
  clienttoken: 'string',
  token: 'string',
  leaseduration: 'integer',
  renewable: 'boolean',
  method: 'string',
  vaultaddr: 'string',
  role_id: 'string',
  secret_id: 'string',
  filename: 'string',
  fileformat: 'string',
  username: 'string',
  password: 'string',
};

/** The result that vault-sidekick uses. */
export interface SidekickOptions {
  readonly method: string | undefined;
  readonly token: string | undefined;
  readonly vaultUrl: string | undefined;
}

/**
 * Reads a file like vault-sidekick with AUTH_FORMAT=kubernetes-vault: as JSON, with names in any letter case,
 * and without unknown names.
 * @throws Error if a value does not have Go's type
 */
export function readAsSidekick(file: string): SidekickOptions {
  const found = new Map<string, string>();
  for (const [name, value] of Object.entries(JSON.parse(file) as object)) {
    const field = name.toLowerCase();
    const wanted = FIELDS[field];
    if (wanted === undefined) continue;
    const type = Number.isInteger(value) ? 'integer' : typeof value;
    if (type !== wanted) throw new Error(`cannot read ${name} into a ${wanted}`);
    found.set(field, String(value));
  }
  const clientToken = found.get('clienttoken') ?? '';
  const isToken = clientToken !== '';
  return {
    method: isToken ? 'token' : found.get('method'),
    token: isToken ? clientToken : found.get('token'),
    vaultUrl: found.get('vaultaddr'),
  };
}
