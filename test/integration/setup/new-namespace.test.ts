/** The real programs and the generated policies, with a Vault that behaves like OpenBao 2.7.4. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changesIn } from '../../support/doctor/after-setup.ts';
import { setUpInstallation } from '../../support/doctor/set-up-installation.ts';
import { assertFinds, examined } from '../../support/installation/doctor.ts';
import { namespacePods } from '../../support/installation/namespace-roles.ts';
import { shared } from '../../support/installation/shared.ts';
import { messageFor } from '../../support/messages.ts';
import { likeOpenBao274 } from '../../support/servers/openbao-2.7.4.ts';
import { withFormerRoleRule } from '../../support/stored.ts';

const { home, cluster, configFor, setsUp } = await setUpInstallation(['billing'], {
  podNamespaces: ['shop', 'blog', 'billing'],
});
const { vault } = home.servers;
const { url } = await shared(likeOpenBao274(vault));
const config = configFor(url);
const controller = await home.controller(config);

function podIn(namespace: string, line: string) {
  const wish = namespacePods(home, cluster)(namespace);
  const environment = {
    ...wish.environment,
    VAULT_ADDR: url,
    VAULT_APPROLE_MOUNT: 'prod-pods',
    VAULT_LOGIN_MOUNT: 'prod-accounts',
    VAULT_SECRETS: line,
  };
  return home.pod({ ...wish, environment });
}

async function podWithSecret(namespace: string) {
  await vault.request('POST', `teams/data/apps/${namespace}/db`, { data: { key: namespace } });
  return await podIn(namespace, `key = teams/apps/${namespace}/db#key`);
}

test('a pod in a namespace without a grant gets its secret', async () => {
  const pod = await podWithSecret('shop');
  assert.equal((await pod.served()).file('key'), 'shop');
});

test('the doctor tries a role and a login, also before the installation', async () => {
  for (const args of [[], ['--pre']]) {
    const { findings } = await examined(home, { config, args });
    assertFinds(findings, /^ok namespace-roles\.rights: /);
    assertFinds(findings, /^ok namespace-roles\.authentication: /);
  }
});

test('under the policy of 2.0.0 a pod waits, and it starts after the advice was followed', async () => {
  await changesIn(vault).edited('controllers', withFormerRoleRule);
  const pod = await podWithSecret('blog');
  const { msg, remedy } = await controller.says({ pod: pod.name, level: 'warn' });
  assert.match(
    `${String(msg)}: ${String(remedy)}`,
    messageFor('VaultSecretFailed', 'role-not-created', '"blog"', 'kubernetes-vault apply'),
  );
  await setsUp();
  assert.equal((await pod.served()).file('key'), 'blog');
});

test('a duration that Vault cannot parse is the app’s error', async () => {
  await vault.request('POST', 'sys/mounts/pki', { type: 'pki' });
  await using _ = await changesIn(vault).edited(
    'grants.billing',
    (policy) => `${policy}path "pki/issue/web" { capabilities = ["update"] }`,
  );
  const pod = await podIn('billing', 'tls = pki/issue/web common_name=web ttl=1w');
  assert.notEqual(await pod.ended(), 0);
  assert.match(pod.printed, /HTTP 500 .* unknown unit .*could not read a secret/);
  await controller.says({ pod: pod.name, msg: /pki\/issue\/web is rejected by Vault/ });
});
