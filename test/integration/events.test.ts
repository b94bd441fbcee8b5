import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ANNOTATION } from '../../src/shared/wire/annotations.ts';
import { heldClock } from '../support/init/held-clock.ts';
import { freePorts } from '../support/installation/config.ts';
import type { Image } from '../support/installation/image.ts';
import { idle, initWithinOn } from '../support/installation/image.ts';
import { sharedInstallation } from '../support/installation/installation.ts';
import type { Pod } from '../support/installation/pod.ts';
import { exchanging, receiver } from '../support/installation/receiver.ts';
import { adviceFor, messageFor } from '../support/messages.ts';
import { until } from '../support/until.ts';

const home = await sharedInstallation({ roles: ['web', 'office'] });
let controller = await home.controller({
  // An exchange ends when its token's time is over.
  vault: { wrappingTTL: '4s' },
  authorization: { rules: [{ approles: ['web', 'nobodys'], namespaces: ['shop'] }] },
});

interface EventJson {
  readonly type: string;
  readonly reason: string;
  readonly message: string;
  readonly count: number;
  readonly source: { readonly component: string };
}

/** A pod's Events, as in `kubectl describe pod`. */
async function eventsOf(pod: Pod): Promise<readonly EventJson[]> {
  const query = new URLSearchParams({ fieldSelector: `involvedObject.uid=${pod.uid}` });
  const path = `/api/v1/namespaces/shop/events?${query.toString()}`;
  type List = { items: readonly EventJson[] };
  return (await home.servers.plane.request<List>('GET', path)).items;
}

const DELIVERED = new RegExp(
  `${messageFor('VaultSecretDelivered', 'delivered').source}|${messageFor('VaultSecretDelivered', 'after a wait').source}`,
  'i',
);

function eventOf(pod: Pod, message: RegExp): Promise<EventJson> {
  const find = async () => (await eventsOf(pod)).find((event) => message.test(event.message));
  return until(`${pod.name} has an Event ${message}`, find, 20_000);
}

test('a pod that is served gets an Event that says how long it took', async () => {
  const pod = await home.servedPod();
  const { message, ...event } = await eventOf(pod, DELIVERED);
  assert.match(message, messageFor('VaultSecretDelivered', 'delivered', '"web"', /\d(ms|s)\b/));
  assert.deepEqual(
    [event.type, event.reason, event.count, event.source.component],
    ['Normal', 'VaultSecretDelivered', 1, 'kubernetes-vault'],
  );
});

test('what the admission policy has noted on a pod becomes a Warning, although the pod is served', async () => {
  const pod = await home.servedPod({
    but: (one) => one.withAnnotation(ANNOTATION.warnings, 'vault_env is unknown'),
  });
  const { type, reason, count } = await eventOf(pod, /vault_env is unknown/);
  assert.deepEqual([type, reason, count], ['Warning', 'VaultAnnotationIgnored', 1]);
});

test('S14 the Event about a role that Vault does not have names the role, the reason and the remedy', async () => {
  const pod = await home.pod({ image: idle, role: 'nobodys' });
  const { type, reason, message } = await eventOf(pod, /nobodys/);
  assert.deepEqual([type, reason], ['Warning', 'VaultSecretFailed']);
  assert.match(message, /"nobodys" \(HTTP 403 .*role\/nobodys\/secret-id/);
});

test('S9 the Event about a role that no rule allows names the rule to add', async () => {
  const pod = await home.pod({ image: idle, role: 'office' });
  const { message } = await eventOf(pod, messageFor('VaultSecretFailed', 'not-authorized'));
  assert.match(message, adviceFor('VaultSecretFailed', 'not-authorized, approles', '"office"'));
});

test('S5 an Event reports an annotation that names no init container', async () => {
  const pod = await home.pod({
    image: idle,
    but: (one) => one.withAnnotation(ANNOTATION.initContainer, 'instal'),
  });
  await eventOf(pod, messageFor('VaultSecretFailed', 'init-container-absent', '"instal"'));
});

test('the Event about an init container that cannot reach Vault has the address', async () => {
  const nowhere = 'http://127.0.0.1:1';
  const pod = await home.pod({ environment: { VAULT_ADDR: nowhere } });
  const { message } = await eventOf(pod, messageFor('VaultSecretFailed', 'vault-unreachable'));
  assert.ok(message.includes(nowhere), message);
});

test('S15 a pod whose first login meets a sealed node gets no warning', async (t) => {
  const { vaultProxy } = home.servers;
  const refusals = [{ status: 503, body: '{"errors":["Vault is sealed"]}' }];
  vaultProxy.insteadOf(({ url }) => (url.endsWith('/login') ? refusals.pop() : undefined));
  t.after(() => vaultProxy.insteadOf(undefined));
  const pod = await home.pod({ environment: { VAULT_ADDR: vaultProxy.url } });
  await eventOf(pod, DELIVERED);
  assert.equal(controller.said({ msg: /^minted/, uid: pod.uid }).length, 2);
  assert.deepEqual(
    (await eventsOf(pod)).map(({ type }) => type),
    ['Normal'],
  );
});

test('a repeated problem is counted in one Event, and the delivery after it has its own', async () => {
  const clock = heldClock();
  const environment = { VAULT_ROLE_ID: 'wrong', TIMEOUT: '1s' };
  const pod = await home.pod({ image: initWithinOn(clock), environment });
  await eventOf(pod, messageFor('VaultSecretFailed', 'login-refused'));
  clock.start();
  for (let again = 0; again < 2; again += 1) {
    await pod.ended();
    await pod.start(failing);
  }
  await pod.ended();
  await pod.start(exchanging().image);
  await eventOf(pod, DELIVERED);
  const events = await eventsOf(pod);
  const countOf = (cause: string) =>
    events.find(({ message }) => messageFor('VaultSecretFailed', cause).test(message))?.count;
  // The first start's timeout would only hide its cause. The other starts don't explain their failure.
  assert.deepEqual([countOf('no-controller'), countOf('ended')], [undefined, 2]);
});

/** Exits with 1 after the first push. */
const failing: Image = (place, printed) =>
  receiver(({ hangUp, exit }) => {
    hangUp();
    exit(1);
  }).image(place, printed);

test('an Event says within 5 s why an init container failed before any push', async () => {
  const pod = await home.pod({ environment: { VAULT_SECRETS: 'db.json' } });
  assert.equal(await pod.ended(), 2);
  const endedAt = performance.now();
  await eventOf(pod, /VAULT_SECRETS line 1/);
  assert.ok(performance.now() - endedAt < 5_000);
});

test('a secret that the policy denies is reported once, with the line to add', async () => {
  const pod = await home.pod({ environment: { VAULT_SECRETS: 'a = secret/data/shop' } });
  assert.equal(await pod.ended(), 1);
  await eventOf(pod, /path "secret\/data\/shop" \{ capabilities = \["read"\] \}/);
  // The next start succeeds, and its Event comes after all others.
  await pod.start(exchanging().image);
  await eventOf(pod, DELIVERED);
  assert.equal((await eventsOf(pod)).length, 2);
});

test('S41 pods that a killed leader has served get one Event each, even if it could not write it', async () => {
  const ports = await freePorts();
  const successor = await home.controller({ ports });
  const earlier = await home.servedPod();
  await eventOf(earlier, DELIVERED);
  const init = receiver(() => undefined);
  const pod = await home.pod({ image: init.image });
  await controller.says({ msg: /^minted/, uid: pod.uid });
  await controller.kill();
  controller = successor;
  init.exit(0);
  await eventOf(pod, DELIVERED);
  await eventOf(earlier, /^(?!.*\dm?s\b).*"web"/);
  assert.deepEqual(
    (await eventsOf(earlier)).map(({ count }) => count),
    [1],
  );
});

test('S18 no Event contains a secret', async () => {
  const { items } = await home.servers.plane.request<{ items: unknown[] }>('GET', '/api/v1/events');
  assert.ok(items.length >= 6);
  home.printed.add('Events', () => JSON.stringify(items));
  assert.deepEqual(home.leaks(), []);
});

test('without the RBAC rules for Events, pods are served, and one log line names each missing rule', async () => {
  await controller.stop();
  const rules = [{ apiGroups: [''], resources: ['pods'], verbs: ['list', 'watch'] }];
  const role = '/apis/rbac.authorization.k8s.io/v1/clusterroles/kubernetes-vault-pods';
  const merge = 'application/merge-patch+json';
  await home.servers.plane.request('PATCH', role, { rules }, merge);
  const poor = await home.controller();
  const pods = await home.pods(5);
  await Promise.all(pods.map((pod) => pod.served()));
  const line = await poor.says({ msg: /^the controller has no permission to write Events/ });
  assert.match(String(line['remedy']), /resources: \[events\], verbs: \[create, patch\]/);
  await Promise.all(pods.map((pod) => poor.says({ msg: /^delivered/, uid: pod.uid })));
  const other = await poor.says({ msg: /^the controller has no permission to watch Events/ });
  assert.match(String(other['remedy']), /resources: \[events\], verbs: \[list, watch\]/);
  assert.equal(poor.said({ msg: /Events/ }).length, 2);
  for (const pod of pods) assert.deepEqual(await eventsOf(pod), []);
});
