/** Whether Vault can verify the cluster's service account tokens. Only a login shows that. */
import { advise } from '../../../shared/base/advice.ts';
import { Secret } from '../../../shared/base/secret.ts';
import type { ControllerSettings } from '../../../shared/config/settings.ts';
import type { VaultClient } from '../../../shared/vault/client/vault-client.ts';
import { type VaultError, vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import { RefusedLoginError } from '../../../shared/vault/refused-login.ts';
import { loginKubernetes } from '../../../shared/vault/token.ts';
import { setUpAgain } from '../../../shared/wire/setup-remedy.ts';
import { about, type Finding } from '../finding.ts';
import { skipIfGivenUp } from './pace.ts';
import type { ExaminedVault } from './vault.ts';
import { type NamespaceRoleSettings, withSetupCommand } from './vault-settings.ts';

const it = about('namespace-roles.authentication');

/** Has no finding if namespace roles are off. */
export async function examineAuthentication(
  { client, loginError }: ExaminedVault,
  { namespaceRoles: roles, vault: { ownToken } }: ControllerSettings,
): Promise<Finding[]> {
  if (roles === undefined) return [];
  const logsInLikePods = ownToken.kind === 'kubernetes' && ownToken.mount === roles.loginMount;
  if (logsInLikePods && loginError !== undefined) {
    const failure = explainMissingKeys(loginError, roles) ?? explainWrongKeys(loginError, roles);
    return [failure ?? it.skipped("the controllers' login has failed for another reason")];
  }
  if (client === undefined) return [it.skipped('cannot query Vault')];
  if (!logsInLikePods) return [await examineWithoutToken(client, roles).catch(skipIfGivenUp(it))];
  return [
    it.ok(`Vault has verified the controllers' service account token at auth/${roles.loginMount}`),
  ];
}

/** A JWT that no key has signed. Vault has to get the cluster's keys before it can tell that. */
const UNSIGNED = new Secret(
  ['{"alg":"RS256","kid":"doctor"}', '{}', 'none']
    .map((part) => Buffer.from(part).toString('base64url'))
    .join('.'),
);

/** The pod's own token is for the API server, so the doctor does not send it to Vault. */
async function examineWithoutToken(
  client: VaultClient,
  settings: NamespaceRoleSettings,
): Promise<Finding> {
  const roles = await withSetupCommand(client, settings);
  const credentials = { mount: roles.loginMount, role: 'role-id', jwt: UNSIGNED };
  const error = await loginKubernetes(client, credentials).then(() => undefined, vaultFailure);
  const reason = `the controllers don't log in at auth/${roles.loginMount}, so the doctor has no service account token to try there`;
  return (error && explainMissingKeys(error, roles)) ?? it.skipped(reason);
}

function explainMissingKeys(error: VaultError, roles: NamespaceRoleSettings): Finding | undefined {
  const mount = `auth/${roles.loginMount}`;
  if (error.reason === 'not-configured')
    return it.failed(`${mount} has no keys, so no pod can log in`, setUpAgain(roles));
  const remedy = advise`let Vault reach the issuer of the cluster's tokens. Or, to give Vault a copy of the keys, ${setUpAgain(roles, { addedFlags: ' --copy-keys' })}`;
  if (error.reason === 'keys-unavailable') {
    const reason = `Vault cannot fetch the cluster's keys for ${mount}, so no pod can log in: ${error.words}`;
    return it.failed(reason, remedy);
  }
  if (error.kind !== 'unreachable') return undefined;
  const reason = `a login at ${mount} gets no response, as happens while Vault waits for the cluster's keys: ${error.detail}`;
  return it.failed(reason, advise`check that Vault is healthy, and ${remedy}`);
}

function explainWrongKeys(error: VaultError, roles: NamespaceRoleSettings): Finding | undefined {
  if (!(error instanceof RefusedLoginError)) return undefined;
  const reason = `auth/${roles.loginMount} cannot verify the cluster's service account tokens, so no pod can log in`;
  switch (error.reason) {
    case 'unknown-key':
    case 'wrong-signature':
      return it.failed(`${reason}: it doesn't have the key that signs them`, setUpAgain(roles));
    case 'wrong-issuer':
    case 'wrong-algorithm':
    case 'wrong-time':
      return it.failed(reason, error.advice);
    default:
      return undefined;
  }
}
