import assert from 'node:assert/strict';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ANNOTATION } from '../../../../src/shared/wire/annotations.ts';
import { assertFinds, examined, type Visit } from '../../../support/installation/doctor.ts';
import { idle } from '../../../support/installation/image.ts';
import { type PodWish, sharedInstallation } from '../../../support/installation/installation.ts';
import { messageFor } from '../../../support/messages.ts';
import { quoting } from '../../../support/quoting.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { startPki } from '../../../support/real/pki.ts';
import { freePort } from '../../../support/real/process/free-port.ts';
import { addToPolicy, makeRole, periodicToken } from '../../../support/real/provision-vault.ts';
import { createTestCa } from '../../../support/real/test-ca.ts';
import {
  abandonedLease,
  assertLeftAlone,
  onlyRights,
  withoutOwn,
} from '../../doctor/examined-home.ts';

const home = await sharedInstallation({
  plane: startControlPlane(),
  roles: ['web', 'office'],
  tls: true,
});

/** A problem, and the one finding that must report it. */
interface Fault {
  readonly what: string;
  /** Causes the problem, and returns a function that ends it. */
  plant(): Promise<Visit & { readonly undo?: () => Promise<unknown> }>;
  readonly finding: RegExp;
  /** The default is 1. */
  readonly code?: number;
}

const { vault } = home.servers;
const otherCa = (await createTestCa('another CA')).caPem;

/** The service account's folder, with another file in it. */
async function serviceAccountWith(name: string, text: string): Promise<Visit> {
  const { KUBERNETES_VAULT_SERVICE_ACCOUNT_DIR: from = '' } = await home.controllerEnvironment();
  const folder = home.file(`service-account-other-${name}`);
  cpSync(from, folder, { recursive: true });
  writeFileSync(join(folder, name), text);
  return { environment: { KUBERNETES_VAULT_SERVICE_ACCOUNT_DIR: folder } };
}

/** A pod that exists during the test. */
async function podWaiting(change: PodWish) {
  const pod = await home.pod({ ...change, image: idle });
  return { undo: () => home.users.remove(pod.builder) };
}

const FAULTS: readonly Fault[] = [
  {
    what: 'a mistake in the configuration',
    plant: async () => ({ config: { vault: { wrappingTTL: 'soon' } } }),
    finding: /^failed config vault\.wrappingTTL: .*kubernetes-vault\.yml:\d+:\d+: /,
    code: 2,
  },
  {
    what: 'no API server at the address',
    plant: async () => ({ environment: { KUBERNETES_SERVICE_PORT: String(await freePort()) } }),
    finding: quoting(
      'src/shared/base/connection-problem.ts',
      /^failed kubernetes\.api: .* ECONNREFUSED .*→ /,
      'check that the server is running',
    ),
  },
  {
    what: 'a CA that is not the API server’s',
    plant: () => serviceAccountWith('ca.crt', otherCa),
    finding: quoting(
      'src/cli/doctor/probe.ts',
      /^failed kubernetes\.certificate: /,
      'it cannot be verified',
    ),
  },
  {
    what: 'a service account token that is not accepted',
    plant: () => serviceAccountWith('token', 'not-a-token'),
    finding: quoting(
      'src/cli/doctor/cluster/kubernetes.ts',
      /^failed kubernetes\.identity: .* 401 .*→ /,
      'check whether the credentials',
    ),
  },
  {
    what: 'the missing right to see pods',
    plant: () => onlyRights(home, 'events'),
    finding: quoting(
      'src/cli/doctor/cluster/kubernetes.ts',
      /^failed kubernetes\.rights list pods: /,
      'not allowed',
      / /,
      'in all namespaces',
      / → /,
      'grant',
      / /,
      'a ClusterRole',
    ),
  },
  {
    what: 'the missing right to write Events',
    plant: () => onlyRights(home, 'pods'),
    finding: quoting(
      'src/cli/doctor/cluster/kubernetes.ts',
      /^warning kubernetes\.rights create events: /,
      'not allowed',
      / /,
      'in all namespaces',
      /: /,
      'no Event',
    ),
    code: 0,
  },
  {
    what: 'the missing right to hold the Lease',
    plant: () => withoutOwn(home, 'leases'),
    finding: quoting(
      'src/cli/doctor/cluster/kubernetes.ts',
      /^failed kubernetes\.rights patch leases: /,
      'not allowed',
      / /,
      'in namespace',
      / kubernetes-vault → /,
      'grant',
      / /,
      'a Role in namespace',
      / kubernetes-vault/,
    ),
  },
  {
    what: 'the missing right to find other controllers',
    plant: () => withoutOwn(home, 'endpointslices'),
    finding: quoting(
      'src/cli/doctor/cluster/kubernetes.ts',
      /^warning kubernetes\.rights watch endpointslices: /,
      'not allowed',
      / .* /,
      'Endpoints instead',
    ),
    code: 0,
  },
  {
    what: 'that no controller has ever led',
    plant: async () => ({}),
    finding: quoting(
      'src/cli/doctor/cluster/election.ts',
      /^warning kubernetes\.election: /,
      'there is no leader:',
      / /,
      'there is no Lease',
      / kubernetes-vault\/kubernetes-vault → /,
      'start the controllers',
    ),
    code: 0,
  },
  {
    what: 'a released Lease that no controller takes',
    plant: () => abandonedLease(home, ''),
    finding: quoting(
      'src/cli/doctor/cluster/election.ts',
      /^warning kubernetes\.election: /,
      'there is no leader:',
      / /,
      'no controller holds the Lease',
    ),
    code: 0,
  },
  {
    what: 'a leader that is gone',
    plant: () => abandonedLease(home, 'kv-7d4f_0b6e'),
    finding: quoting(
      'src/cli/doctor/cluster/election.ts',
      /^warning kubernetes\.election: /,
      'there is no leader:',
      / kv-7d4f holds .* /,
      'not renewed it',
    ),
    code: 0,
  },
  {
    what: 'the missing right to see the leader',
    plant: () => withoutOwn(home, 'leases'),
    finding: quoting(
      'src/cli/doctor/cluster/election.ts',
      /^skipped kubernetes\.election: /,
      'the leader is unknown',
      /: /,
      'get the Lease',
      /: 403/,
    ),
  },
  {
    what: 'no Vault at the address',
    plant: async () => ({ config: { vault: { addr: `https://127.0.0.1:${await freePort()}` } } }),
    finding: quoting(
      'src/shared/base/connection-problem.ts',
      /^failed vault\.reachable: .* ECONNREFUSED .*→ /,
      'check that the server is running',
    ),
  },
  {
    what: 'http:// for a port with https',
    plant: async () => {
      const addr = home.vaultAddr.replace('https:', 'http:');
      return { config: { vault: { addr, tls: undefined } } };
    },
    finding: quoting(
      'src/cli/doctor/vault/health.ts',
      /^failed vault\.reachable: .* /,
      'is not from Vault',
      / \(HTTP 400\) → try https:.* /,
      'correct vault.addr: scheme',
    ),
  },
  {
    what: 'a CA that is not Vault’s',
    plant: async () => ({
      config: { vault: { tls: { caCert: home.write('other.crt', otherCa) } } },
    }),
    finding: quoting(
      'src/cli/doctor/probe.ts',
      /^failed vault\.certificate: /,
      'it cannot be verified with',
      / vault\.tls\.caCert/,
    ),
  },
  {
    what: 'a mount without CA certificates for Vault',
    plant: async () => ({ config: { vault: { tls: { vaultCABackends: ['no-pki'] } } } }),
    finding: quoting(
      'src/cli/doctor/vault/health.ts',
      /^failed vault\.ca: /,
      "the CA for Vault's certificate is unknown",
      /: no-pki\/ca\/pem .* → /,
      'correct vault.tls.vaultCABackends',
    ),
  },
  {
    what: 'a sealed Vault',
    plant: async () => {
      await vault.seal();
      return { undo: () => vault.unseal() };
    },
    finding: quoting(
      'src/cli/doctor/vault/health.ts',
      /^failed vault\.sealed: /,
      'it is sealed',
      / → /,
      'unseal it',
    ),
  },
  {
    what: 'a revoked token',
    plant: async () => {
      const token = await periodicToken(vault);
      await vault.request('POST', 'auth/token/revoke', { token });
      return { config: { vault: { token } } };
    },
    finding: quoting(
      'src/cli/doctor/vault/vault.ts',
      /^failed vault\.token: /,
      'Vault does not accept it',
      /: .* → /,
      'put a new token into',
      / vault\.token/,
    ),
  },
  {
    what: 'a root token',
    plant: async () => ({ config: { vault: { token: vault.rootToken } } }),
    finding: quoting(
      'src/shared/vault/own-token/requirements.ts',
      /^failed vault\.token: it /,
      'is a root token',
    ),
  },
  {
    what: 'an empty token file',
    plant: async () => {
      const tokenFile = home.write('empty-token', '');
      return { config: { vault: { token: undefined, tokenFile } } };
    },
    finding: quoting(
      'src/cli/doctor/vault/vault.ts',
      /^failed vault\.token: vault\.tokenFile /,
      'did not provide a token',
      /: .* is empty/,
    ),
  },
  {
    what: 'a policy without the AppRole',
    plant: async () => ({ args: ['--role', 'nobodys'] }),
    finding: quoting(
      'src/cli/doctor/vault/vault-policy.ts',
      /^failed vault\.role nobodys: .* /,
      'is not allowed to mint secret_ids for it',
      / → /,
      "add this to one of the token's policies",
      /: path "auth\/approle\/role\/nobodys\/secret-id"/,
    ),
  },
  {
    what: 'an AppRole that does not exist, where that can be seen',
    plant: async () => {
      const rule = 'path "auth/approle/role/+" { capabilities = ["read"] }';
      const withdraw = await addToPolicy(vault, rule);
      await vault.request('DELETE', 'auth/approle/role/office');
      const undo = () => Promise.all([makeRole(vault, 'office'), withdraw()]);
      return { args: ['--role', 'office'], undo };
    },
    finding: quoting(
      'src/cli/doctor/vault/vault-policy.ts',
      /^failed vault\.role office: /,
      'Vault has no such AppRole',
      / → /,
      'create it',
    ),
  },
  {
    what: 'a PKI role without the right to use it',
    plant: async () => {
      const { mount } = await startPki(vault, 'metrics-pki');
      const tls = { vaultCertBackend: mount, vaultCertRole: 'metrics' };
      return { config: { prometheus: { tls } } };
    },
    finding: quoting(
      'src/cli/doctor/vault/vault-policy.ts',
      /^failed vault\.pki metrics-pki\/issue\/metrics: .* /,
      'has no permission to',
      / /,
      'issue a certificate',
      / → add/,
    ),
  },
  {
    what: 'a mount that signs no clients’ certificates',
    plant: async () => {
      const { mount } = await startPki(vault, 'server-pki');
      const tls = { vaultCertBackend: mount, vaultCertRole: 'm', vaultCABackends: ['no-pki'] };
      return { config: { prometheus: { tls } } };
    },
    finding: quoting(
      'src/cli/doctor/vault/vault-policy.ts',
      /^failed vault\.pki no-pki\/cert\/ca: .* → /,
      'correct prometheus.tls.vaultCABackends',
    ),
  },
  {
    what: 'a pod whose annotation names none of its init containers',
    plant: () =>
      podWaiting({
        name: 'misnamed',
        but: (pod) => pod.withAnnotation(ANNOTATION.initContainer, 'x'),
      }),
    finding: messageFor(
      'VaultSecretFailed',
      'init-container-absent',
      /^warning pods\.waiting shop\/misnamed: .*"x"/,
    ),
    code: 0,
  },
  {
    what: 'a pod with a role that no rule allows',
    plant: async () => ({
      ...(await podWaiting({ name: 'greedy', role: 'office' })),
      config: { authorization: { rules: [{ approles: ['web'], namespaces: ['shop'] }] } },
    }),
    finding: messageFor(
      'VaultSecretFailed',
      'not-authorized',
      /^warning pods\.waiting shop\/greedy: .*"office".* → .*authorization\.rules/,
    ),
    code: 0,
  },
];

for (const { what, plant, finding, code: wanted = 1 } of FAULTS) {
  test(`the doctor finds ${what}`, async (t) => {
    const { undo, ...visit } = await plant();
    t.after(() => undo?.());
    const { code, findings } = await examined(home, visit);
    assertFinds(findings, finding);
    assert.equal(code, wanted);
  });
}

test('S18 the doctor minted nothing, and printed no secret', () => assertLeftAlone(home));
