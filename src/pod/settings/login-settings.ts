/**
 * Reads the environment variables that choose how the pod logs in to Vault. An AppRole login also needs a secret_id,
 * which the controller sends to the pod in a request called a push.
 */

import { credentialProblem, type ReadFile } from '../../shared/base/user-text.ts';
import { namespaceFolder, parseLayout } from '../../shared/wire/namespace-folder.ts';
import { ownerOfRole, parseRoleName } from '../../shared/wire/role-name.ts';
import { parseAuthMount } from '../../shared/wire/vault-address.ts';
import { type FixedVault, readFixedVault } from './fixed-vault.ts';
import { type EnvironmentReader, parser } from './variables.ts';

/** A login with the pod's service account token, at a Kubernetes or JWT auth method. */
export interface ServiceAccountLogin {
  /**
   * The purpose of the login: to get the pod's own token, or to read the role_id that belongs to a pushed secret_id.
   */
  readonly gets: 'token' | 'role-id';
  readonly mount: string;
  readonly role: string;
  readonly jwtFile: string;
  /** The KV folder that the namespace's role may read, such as `secret/apps/shop/`. It is only used in messages. */
  readonly folder?: string | undefined;
  /** POD_NAMESPACE and POD_SERVICE_ACCOUNT, also only for messages. */
  readonly namespace?: string | undefined;
  readonly serviceAccount?: string | undefined;
}

/** How the pod logs in, and at which Vault. */
export interface LoginSettings {
  /** The value of VAULT_ROLE_ID. It is empty if the pod uses its service account instead. */
  readonly roleId: string;
  readonly serviceAccountLogin: ServiceAccountLogin | undefined;
  /** The Vault settings that override those in a push. Without VAULT_ADDR this is undefined, and the push decides. */
  readonly fixedVault: FixedVault | undefined;
}

const DEFAULT_JWT_FILE = '/var/run/secrets/kubernetes.io/serviceaccount/token';

/** Returns whether the pod gets its token with its service account alone (VAULT_ROLE), without a push. */
export function logsInItself({
  serviceAccountLogin,
}: Pick<LoginSettings, 'serviceAccountLogin'>): boolean {
  return serviceAccountLogin?.gets === 'token';
}

/** Chooses among the three logins: VAULT_ROLE_ID, VAULT_ROLE_ID_LOGIN and VAULT_ROLE. */
export function readLogin(reader: EnvironmentReader, readFile: ReadFile): LoginSettings {
  const roleId = reader.text('VAULT_ROLE_ID') ?? '';
  if (roleId !== '') checkRoleId(reader, roleId);
  const serviceAccountLogin = roleId === '' ? readServiceAccountLogin(reader) : undefined;
  const fixedVault = readFixedVault(reader, readFile);
  if (serviceAccountLogin !== undefined && fixedVault === undefined) {
    reader.addProblem(
      'VAULT_ADDR',
      'is not set: the service account token goes only to that Vault',
    );
  }
  return serviceAccountLogin?.gets === 'role-id' && fixedVault !== undefined
    ? withNamespaceRole(reader, serviceAccountLogin, fixedVault)
    : { roleId, serviceAccountLogin, fixedVault };
}

function checkRoleId(reader: EnvironmentReader, roleId: string): void {
  // Only a value that looks like JSON is refused, because an AppRole may have any other text as its role_id.
  if (/^[[{]/.test(roleId)) reader.addProblem('VAULT_ROLE_ID', credentialProblem(roleId) ?? '');
  if (reader.content('VAULT_ROLE_ID_LOGIN') !== undefined) {
    reader.addProblem('VAULT_ROLE_ID', 'is set, but VAULT_ROLE_ID_LOGIN fetches it: remove one');
  }
  // The Go program ignores these variables, so they only cause a warning and pods that set them still start.
  for (const name of ['VAULT_ROLE', 'VAULT_LOGIN_MOUNT', 'VAULT_LOGIN_TOKEN_FILE']) {
    if (reader.content(name) === undefined) continue;
    const question = name === 'VAULT_ROLE' ? 'did you mean VAULT_APPROLE? ' : '';
    reader.warn(name, `has no effect: ${question}VAULT_ROLE_ID chooses the login with an AppRole`);
  }
}

function readServiceAccountLogin(reader: EnvironmentReader): ServiceAccountLogin | undefined {
  const roleForRoleId = reader.text('VAULT_ROLE_ID_LOGIN');
  const roleForToken = reader.text('VAULT_ROLE');
  if (roleForRoleId !== undefined && roleForToken !== undefined) {
    reader.addProblem('VAULT_ROLE', 'and VAULT_ROLE_ID_LOGIN are two ways to log in: remove one');
  }
  const mount = reader.parsed('VAULT_LOGIN_MOUNT', parseLoginMount) ?? 'kubernetes';
  const jwtFile = reader.parsed('VAULT_LOGIN_TOKEN_FILE', parseTokenPath) ?? DEFAULT_JWT_FILE;
  if (roleForRoleId !== undefined) return { gets: 'role-id', role: roleForRoleId, mount, jwtFile };
  if (roleForToken !== undefined) return { gets: 'token', role: roleForToken, mount, jwtFile };
  const advice = 'set it to the role_id of the AppRole, or VAULT_ROLE to a Kubernetes or JWT role';
  reader.addProblem('VAULT_ROLE_ID', `is not set: ${advice}`);
  return undefined;
}

/**
 * Completes the settings for VAULT_ROLE_ID_LOGIN, which uses the AppRole of the pod's Kubernetes namespace unless
 * VAULT_APPROLE names another. A push is accepted only for that role, because the role's name is part of the Vault path
 * from which the role_id is read.
 */
function withNamespaceRole(
  reader: EnvironmentReader,
  serviceAccountLogin: ServiceAccountLogin,
  fixedVault: FixedVault,
): LoginSettings {
  const role = fixedVault.role ?? parseRoleName(reader.text('POD_NAMESPACE') ?? '');
  if (role === undefined) {
    reader.addProblem(
      'VAULT_APPROLE',
      "is not set: set it, or POD_NAMESPACE, to the pod's namespace",
    );
  }
  const layout = reader.parsed('VAULT_KV_FOLDER', parseKvFolder);
  const folder = layout && role && folderOfRole(layout, role);
  return {
    roleId: '',
    serviceAccountLogin: {
      ...serviceAccountLogin,
      folder,
      namespace: reader.text('POD_NAMESPACE'),
      serviceAccount: reader.text('POD_SERVICE_ACCOUNT'),
    },
    fixedVault: { ...fixedVault, role },
  };
}

function folderOfRole(layout: string, role: string): string | undefined {
  const owner = ownerOfRole(role);
  if (owner.kind === 'group') return `${layout}/`;
  // A role for a single app, such as shop.ledger, has its own policies and no standard folder.
  return owner.kind === 'app' ? undefined : `${namespaceFolder(layout, owner.namespace)}/`;
}

/** Also accepts a full login path such as `auth/kubernetes/login`, which some other Vault clients expect. */
const parseLoginMount = parser(
  (text) => parseAuthMount(text.replace(/(?=\/login\/?$)(?<=auth\/.+).+/, '')),
  'is not the path of an auth method, such as kubernetes',
);

const parseKvFolder = parser(
  parseLayout,
  'is not a folder of a KV engine, such as secret/apps or secret/{namespace}',
);

/** Rejects a JWT that was given instead of a path, because the error about the missing file would print the JWT. */
const parseTokenPath = parser(
  (text) => (/^eyJ[\w-]+\./.test(text) ? undefined : text),
  'holds a token: mount it as a file, and write its path',
);
