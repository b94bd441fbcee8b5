import assert from 'node:assert/strict';
import { after, afterEach, test } from 'node:test';
import { NAMESPACES } from '../../../quick-start/cluster.ts';
import { readyApps, tokensWork } from '../../support/apps.ts';
import { CONTROLLERS, readyControllers } from '../../support/controllers.ts';
import { reportIfFailed } from '../../support/diagnostics.ts';
import { kubectl } from '../../support/kubectl.ts';
import { nothingLeft, objectsOfCluster } from '../../support/leftovers.ts';
import { podSecurityOf } from '../../support/pod-security.ts';
import { runIn } from '../../support/pods.ts';
import { quickStart, quickStartWithOverlay } from '../../support/quick-start.ts';
import { vaultCli } from '../../support/vault-cli.ts';

/**
 * Requests the metrics like a program in the cluster, and prints the status and the first metrics, or the
 * error.
 */
const ASKS = `
  const { text } = require('node:stream/consumers');
  text(process.stdin).then((input) => {
    const { host, ca, certificate: cert, key } = JSON.parse(input);
    const servername = 'kubernetes-vault';
    const options = { host, port: 9102, path: '/metrics', ca, cert, key, servername };
    const request = require('node:https').get(options, async (answer) => {
      console.log(answer.statusCode, (await text(answer)).slice(0, 20_000));
    });
    request.on('error', (error) => console.log('error', error.message));
  });
`;

const cluster = await objectsOfCluster();

afterEach(reportIfFailed);
after(() => quickStart('down'));

test('S32 with a Vault whose certificate is from an external CA, five pods get valid tokens', async () => {
  await quickStart('up', '--secured');
  await tokensWork(await readyApps(5));
});

test('a second run changes no pod', async () => {
  const uids = async () =>
    [...(await readyApps(5)), ...(await readyControllers(3))].map(({ metadata }) => metadata.uid);
  const before = await uids();
  await quickStart('up', '--secured');
  assert.deepEqual(await uids(), before);
});

test('all of it runs under Pod Security `restricted`', async () => {
  assert.deepEqual(await podSecurityOf(...NAMESPACES), ['restricted']);
});

test('no Vault token is in a Secret', async () => {
  const which = [`--namespace=${CONTROLLERS}`, '--selector=owner!=helm'];
  const secrets = await kubectl('get', 'secrets', ...which, '--output=name');
  assert.equal(secrets.trim(), '');
});

test('S34 only clients with a certificate from Vault can read the metrics', async () => {
  const [controller] = await readyControllers(3);
  const [app] = await readyApps(5);
  assert.ok(controller && app);
  const ask = (client: object) =>
    runIn(app, ASKS, JSON.stringify({ host: controller.status.podIP, ...client }));
  const issue = (name: string) =>
    vaultCli('write', '-format=json', 'intermediate-ca/issue/prometheus', `common_name=${name}`);
  const { certificate, private_key: key } = JSON.parse(await issue('prometheus')).data;
  await assert.rejects(issue('vault.vault'), /not allowed by this role/);
  const ca = await vaultCli('read', '-field=certificate', 'root-ca/cert/ca');
  assert.match(await ask({ ca, certificate, key }), /^200 .*kubernetesvault_/s);
  assert.match(await ask({ ca }), /^error .*(certificate required|handshake|alert)/is);
});

test('it leaves nothing behind', async () => {
  await quickStart('down');
  await nothingLeft(cluster);
});

test('on a cluster that does not support `apply`, the overlay is installed and removed', async () => {
  await quickStartWithOverlay('--secured');
  await tokensWork(await readyApps(5));
  await quickStart('down');
  await nothingLeft(cluster);
});
