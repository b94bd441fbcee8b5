/** A developer with only `edit` gets real Secrets from the cluster's writer, by docs/how-to/real-secrets.md. */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { blocksIn, commandsIn } from '../../test/support/docs/markdown.ts';
import { diagnosed } from '../support/diagnostics.ts';
import { EnvFromApp } from '../support/env-from-app.ts';
import { eventually } from '../support/eventually.ts';
import { kubectl } from '../support/kubectl.ts';
import { type Passage, passage } from '../support/reader.ts';
import { guide } from '../support/shop.ts';
import { PREVIEW } from './installation.ts';
import { Team } from './team.ts';

const step = (heading: string): Passage => guide('how-to/real-secrets', heading);
const INGRESS = passage(step('Add a certificate for an Ingress'));
const [, ISSUED = ''] = blocksIn(INGRESS, 'yaml');
const [ORDERS = ''] = blocksIn(passage(step('Entry syntax')), 'yaml');

export function realSecrets(team: Team): void {
  const { installation, reader, developer, namespace, folder } = team;
  const app = new EnvFromApp(namespace, 'web', 'settings', { 'on-change': 'rollout' });
  const preview = new Team(installation, PREVIEW);
  const apply = (object: string) => developer.typed(`kubectl apply -f - <<'EOF'\n${object}\nEOF`);
  const isReady = (name: string) =>
    developer.typed(`kubectl wait vaultsecret/${name} --for=condition=Ready --timeout=2m`);
  let firstCertificate = '';

  // What takes time starts first: a certificate's lifetime, and the leader's next look at a failing object.
  before(
    diagnosed(async () => {
      await reader.typed(`vault write pki/root/generate/internal common_name=test key_type=ec
        ${commandsIn(INGRESS).replace('ttl=72h', 'key_type=ec ttl=30s')}`);
      await team.put('db', { password: 'a/b' });
      await apply(`${ISSUED}---\n${ORDERS}`);
      await isReady('web-tls');
      firstCertificate = await team.valueIn('web-tls', 'tls.crt');
    }),
  );
  after(() => preview.remove());

  test('a VaultSecret gives its Secret to an app with envFrom', async () => {
    await developer.types(step('Create a Secret'));
    await apply(JSON.stringify(app.manifest));
    await app.has('PASSWORD', "it's a secret");
  });

  test("a chart's lookup finds the Secret, also in an upgrade", async () => {
    const upgrade = `helm upgrade --install copy '${join(import.meta.dirname, '../charts/lookup')}' -n shop`;
    await developer.typed(`${upgrade}\n${upgrade}`);
    assert.equal(await team.valueIn('copy', 'PASSWORD'), "it's a secret");
  });

  test('a refresh on request updates the Secret, and a rollout follows', async () => {
    await team.put('settings', { PASSWORD: "it's new" });
    await developer.types(step('Refresh now'));
    assert.equal(await team.valueIn('settings', 'PASSWORD'), "it's new");
    await app.has('PASSWORD', "it's new");
  });

  test('a failing object shows its cause to the team and in the status, and recovers', async () => {
    developer.substitutes(/describe vaultsecret settings/, 'describe vaultsecret orders');
    const described = await developer.types(step('If a Secret is missing or outdated'));
    assert.match(described, /Reason: +EntryMissing\n.*Warning +VaultSecretStale/s);
    assert.match(described, new RegExp(`apps/${namespace}/java`));
    const status = () => reader.typed('kubernetes-vault status || true');
    const listed = new RegExp(`Secret ${namespace}/orders \\(VaultSecret orders.*no secret`);
    await eventually(
      'the status lists it',
      async () => assert.match(await status(), listed) ?? true,
      90_000,
      2_000,
    );

    await team.put('java', { store: '/wA=' });
    await developer.typed(
      commandsIn(passage(step('Refresh now'))).replaceAll('settings', 'orders'),
    );
    await isReady('orders');
    assert.equal(await team.valueIn('orders', 'url'), `postgresql://${namespace}:a%2Fb@db`);
    developer.substitutes(/ -A /g, ` -n ${namespace} `);
    assert.match(
      await developer.types(step('List the Secrets')),
      new RegExp(`^${namespace} +orders +VaultSecret/orders +\\S+/db, ?${folder}/java$`, 'm'),
    );
  });

  test("a new namespace pulls the private init image with the access file's Secret", async () => {
    await kubectl('create', 'namespace', PREVIEW);
    for (const object of ['serviceaccount/default', 'secret/registry'])
      await preview.kubectl('wait', '--for=create', object);
    await preview.put('api', { key: 'pulled' });
    await preview.run('app', 'KEY = ./api#key');
    await preview.started('app');
    assert.match(
      await preview.kubectl('events'),
      /-init:.* can be accessed by the pod|pulled image/,
    );
  });

  test('the issued certificate is renewed', async () => {
    await eventually(
      'it is renewed',
      async () => (await team.valueIn('web-tls', 'tls.crt')) !== firstCertificate,
    );
  });
}
