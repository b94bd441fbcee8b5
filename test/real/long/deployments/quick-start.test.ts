/** The overlay deploy/quick-start, which the quick start installs where `apply` can't run. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { heldClock } from '../../../support/init/held-clock.ts';
import { initWithinOn } from '../../../support/installation/image.ts';
import { leaks } from '../../../support/installation/secrets.ts';
import { RequestFailed } from '../../../support/real/admin-client.ts';
import { until } from '../../../support/until.ts';
import { installOverlay } from '../../manifests/overlay-home.ts';
import { grantedRights, unusedPaths, usedRights } from '../../manifests/rights.ts';

const overlay = await installOverlay('quick-start');
const { home, plane, vault, objects } = overlay;
const secrets = '/api/v1/namespaces/kubernetes-vault/secrets';
type Secret = { data: { token: string } };
const { data } = await plane.request<Secret>('GET', `${secrets}/kubernetes-vault-token`);
const token = Buffer.from(data.token, 'base64').toString();
const file = home.file('vault-token');
writeFileSync(file, token);
const controller = await overlay.startController({
  'http://vault.vault:8200': home.vaultAddr,
  '/var/run/secrets/kubernetes-vault/token': file,
});

test('after the quick start’s commands, the sample app gets a token that can read its secret, and nothing else', async () => {
  const pod = await (await overlay.pod()).served();
  const { clientToken } = pod.token();
  type Secret = { data: { data: { greeting: string } } };
  const { data } = await vault.requestAs<Secret>(clientToken, 'GET', 'secret/data/sample-app');
  assert.equal(data.data.greeting, 'hello');
  for (const [method, path] of [
    ['GET', 'secret/data/another-app'],
    ['PUT', 'secret/data/sample-app'],
    ['POST', 'auth/approle/role/sample-app/secret-id'],
  ] as const) {
    await assert.rejects(vault.requestAs(clientToken, method, path), isForbidden, path);
  }
});

test("the controllers' token can neither read the app's secret, nor create an unwrapped secret_id", async () => {
  for (const [method, path] of [
    ['GET', 'secret/data/sample-app'],
    ['POST', 'auth/approle/role/sample-app/secret-id'],
    ['GET', 'auth/approle/role/sample-app/role-id'],
    ['GET', 'secret/data/apps/sample-app/web'],
    ['GET', 'sys/policies/acl/kubernetes-vault'],
  ] as const) {
    await assert.rejects(vault.requestAs(token, method, path), isForbidden, path);
  }
});

test('the controllers’ policy allows what they use, and nothing else', async () => {
  await aPodThatIsRefused();
  await until('every path has been used', () => unusedPaths(vault, 'quick-start').length === 0);
});

test('the controllers have the rights that they use, and no others', async () => {
  // Only a leader that steps aside writes an Event in the controllers' namespace.
  const atHome = ['create', 'patch'].map((verb) => `${verb} /events kubernetes-vault`);
  // The leader reviews only the access of a writer of real Secrets, and the quick start has none.
  const notNeeded = [...atHome, 'create authorization.k8s.io/localsubjectaccessreviews sample-app'];
  const all = grantedRights(objects);
  const granted = all.filter((right) => !notNeeded.includes(right));
  assert.equal(all.length - granted.length, notNeeded.length);
  assert.ok(granted.includes('list /pods sample-app'), granted.join('\n'));
  // The Lease is read every 15 s to keep a connection open, and after errors.
  const unused = () => granted.filter((right) => !usedRights(plane).used.includes(right));
  await until('every right has been used', () => unused().length === 0, 30_000).catch(() => {});
  const { used, refused } = usedRights(plane);
  assert.deepEqual(used, granted);
  assert.deepEqual(refused, []);
});

test('S18 no program has printed a secret', () => {
  assert.deepEqual(leaks([token, ...home.secrets()], home.printed.all()), []);
});

/** A pod with a wrong pin: its secret_ids are destroyed, and an Event counts its failures. */
async function aPodThatIsRefused(): Promise<void> {
  const environment = { VAULT_APPROLE: 'another-role', TIMEOUT: '1s' };
  const clock = heldClock();
  const pod = await overlay.pod({ image: initWithinOn(clock), environment });
  await controller.says({ pod: pod.name, reason: 'answered' });
  clock.start();
  await pod.ended();
  for (let again = 0; again < 2; again += 1) {
    await pod.start();
    await pod.ended();
  }
}

/** Vault answers 400 if the policy requires a wrapping and the request has none. */
function isForbidden(error: unknown): boolean {
  return error instanceof RequestFailed && [400, 403].includes(error.status);
}
