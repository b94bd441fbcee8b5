/** Runs the doctor with the controllers' own login in a Vault that setup has prepared, and plants faults there. */
import assert from 'node:assert/strict';
import { createPublicKey } from 'node:crypto';
import type { SetupPlan } from '../../../src/cli/common/access/plan.ts';
import { setupValues } from '../../../src/cli/common/access/values.ts';
import { examineAuthentication } from '../../../src/cli/doctor/vault/authentication.ts';
import { examineLeaseMounts } from '../../../src/cli/doctor/vault/metadata-rights.ts';
import { examineNamespaceRoles } from '../../../src/cli/doctor/vault/namespace-roles.ts';
import { VaultPace } from '../../../src/cli/doctor/vault/pace.ts';
import type { RolesToExamine } from '../../../src/cli/doctor/vault/role-shapes.ts';
import { examineVault } from '../../../src/cli/doctor/vault/vault.ts';
import { examineKeepAlive } from '../../../src/cli/doctor/vault/vault-policy.ts';
import { systemClock as clock } from '../../../src/shared/base/clock.ts';
import { settingsOf } from '../config/load.ts';
import type { OpenBao } from '../real/openbao.ts';
import type { ScratchFolder } from '../real/scratch-folder.ts';
import { NAMESPACE_ROLE, type TokenIssuer } from '../vault/service-accounts.ts';
import { answering } from './answering-client.ts';
import { inShort } from './findings.ts';

export interface World {
  /** Changes of `namespaceRoles`. */
  readonly roles?: object;
  /** The cluster's keys. The first has signed the controllers' token. */
  readonly keys: readonly [TokenIssuer, ...TokenIssuer[]];
  readonly issuer?: string;
  readonly which?: RolesToExamine;
  readonly rollouts?: boolean;
  /** Changes of the settings under `vault`, such as the address of a proxy. */
  readonly connection?: object;
}

/** The findings that are not `ok`. */
export async function doctorComplaints(
  ...visit: Parameters<typeof doctorFindings>
): Promise<string[]> {
  return (await doctorFindings(...visit)).filter((one) => !one.startsWith('ok '));
}

export async function doctorFindings(
  vault: OpenBao,
  folder: ScratchFolder,
  plan: SetupPlan,
  { roles, keys, issuer, which, rollouts = false, connection }: World,
): Promise<string[]> {
  const values = setupValues(plan, true);
  const { audience, ...login } = values.vault.auth.kubernetes;
  const { enabled: _, ...namespaceRoles } = { ...values.namespaceRoles, ...roles };
  const jwt = keys[0].token({ namespace: plan.namespace, name: 'kubernetes-vault', audience });
  const tokenFile = folder.write('token', jwt);
  const config = {
    vault: { addr: vault.addr, auth: { kubernetes: { ...login, tokenFile } }, ...connection },
    kubernetes: { watchNamespace: '*', serviceNamespace: plan.namespace, service: 'controllers' },
    namespaceRoles,
    realSecrets: { enabled: plan.realSecrets ?? false },
    rollouts: { ...values.rollouts, enabled: rollouts },
  };
  const settings = settingsOf(JSON.stringify(config), {}, { [tokenFile]: jwt });
  const jwks = keys.map((one) => createPublicKey(one.publicKeyPem).export({ format: 'jwk' }));
  await using atEnd = new AsyncDisposableStack();
  const examined = await examineVault({
    settings,
    variables: {},
    clock,
    progress: (line) => assert.match(line, /rate limit/),
    vaultPace: new VaultPace(clock),
    atEnd,
  });
  const { findings, client } = examined;
  const ofLogin = await examineAuthentication(examined, settings);
  const ofRoles = await examineNamespaceRoles(
    client,
    answering({ keys: jwks, issuer }),
    settings,
    which,
  );
  const ofKeepAlive = client ? [await examineKeepAlive(client, settings.namespaceRoles)] : [];
  const ofLeases = await examineLeaseMounts(client, settings);
  return [...findings, ...ofLogin, ...ofRoles, ...ofLeases, ...ofKeepAlive].map(inShort);
}

export function changesIn(vault: OpenBao) {
  /** Changes what is stored at a path, or deletes it, until the result is disposed. */
  async function changed(path: string, change?: (data: Record<string, unknown>) => object) {
    const { data } = await vault.request<{ data: Record<string, unknown> }>('GET', path);
    await vault.request(change ? 'POST' : 'DELETE', path, change?.(data));
    return { [Symbol.asyncDispose]: () => vault.request<void>('POST', path, data) };
  }

  const edited = (name: string, edit: (policy: string) => string) =>
    changed(`sys/policies/acl/prod-${name}`, ({ policy }) => ({ policy: edit(String(policy)) }));

  /** Creates a role as an administrator, until the result is disposed. */
  async function created(role: string, settings: object) {
    const path = `auth/prod-pods/role/${role}`;
    await vault.request('POST', path, { ...NAMESPACE_ROLE, ...settings });
    return { [Symbol.asyncDispose]: () => vault.request<void>('DELETE', path) };
  }

  return { changed, edited, created };
}
