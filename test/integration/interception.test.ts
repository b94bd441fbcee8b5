import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodePush, type Push } from '../../src/shared/wire/push.ts';
import { heldClock } from '../support/init/held-clock.ts';
import { post } from '../support/init/post.ts';
import { unwrap } from '../support/installation/exchange.ts';
import {
  type Image,
  initWithin,
  initWithinOn,
  startingWhen,
} from '../support/installation/image.ts';
import { sharedInstallation } from '../support/installation/installation.ts';
import {
  EXCHANGED,
  exchanging,
  type Reaction,
  receiver,
} from '../support/installation/receiver.ts';
import { messageFor } from '../support/messages.ts';
import { isRefused } from '../support/real/admin-client.ts';
import { until } from '../support/until.ts';

const home = await sharedInstallation({ proxied: true });
let controller = await home.controller();

const TOKEN_GONE = { result: 'token-gone', reason: 'it is unknown', tokenUsed: false };

/** A proxy for an init container that steals the first token, and forwards all else. */
function thiefBefore(image: Image): Image {
  return (place, printed) => {
    const behind = home.anotherIp();
    const environment = { ...place.environment, LISTEN_ADDRESS: behind };
    const { ended } = image({ ...place, ip: behind, environment }, printed);
    const thief = receiver(async ({ push, before, answer }) => {
      if (before === 0) await unwrap(home.servers.vault, push.token.reveal());
      const request = { host: behind, port: place.port, body: encodePush(push) };
      const { status, body } = await post(request);
      answer(status, body);
    });
    thief.listen(place.ip, place.port);
    void ended.then((code) => thief.exit(code));
    return { ended };
  };
}

test('S23 a stolen token is reported as an error, and the pod gets another one', async () => {
  const pod = await home.pod({ image: thiefBefore(initWithin) });
  const line = await controller.says({ uid: pod.uid, level: 'error' });
  assert.match(line.msg, messageFor('VaultSecretFailed', 'suspected'));
  const [minted] = controller.said({ uid: pod.uid, msg: /^minted/ });
  const { role, accessor, certainty } = line;
  assert.deepEqual(
    { role, accessor, certainty, pod: line['pod'] },
    { role: 'web', accessor: minted?.['accessor'], certainty: 'suspected', pod: pod.name },
  );
  await pod.served();
  await home.lookedUp(pod.token().clientToken);
  assert.equal(controller.said({ uid: pod.uid, level: 'error' }).length, 1);
});

test('a token that was used without an answer is reported as possibly intercepted', async () => {
  const thief = receiver(async ({ push, before, hangUp, succeed }) => {
    if (before > 0) return succeed();
    await unwrap(home.servers.vault, push.token.reveal());
    hangUp();
  });
  const pod = await home.pod({ image: thief.image });
  const line = await controller.says({ uid: pod.uid, level: 'error' });
  assert.match(line.msg, messageFor('VaultSecretFailed', 'possible'));
  await pod.served();
});

test('an answer from a container that then fails is reported', async () => {
  const liar = receiver(({ answer, exit }) => {
    answer(200, EXCHANGED);
    exit(1);
  });
  const pod = await home.pod({ image: liar.image });
  const line = await controller.says({ uid: pod.uid, level: 'error' });
  assert.match(line.msg, messageFor('VaultSecretFailed', 'delivered-but-not-seen-to-finish'));
});

test('a token that the init container used itself raises no alarm', async () => {
  const clock = heldClock();
  const environment = { VAULT_ROLE_ID: 'wrong', TIMEOUT: '1s' };
  const pod = await home.pod({ image: initWithinOn(clock), environment });
  await controller.says({ uid: pod.uid, reason: 'answered' });
  clock.start();
  assert.equal(await pod.ended(), 1);
  await pod.start(exchanging().image);
  await pod.served();
  await controller.says({ uid: pod.uid, msg: /^delivered/ });
  assert.deepEqual(controller.said({ uid: pod.uid, level: 'error' }), []);
});

test('S11 S23 an expired token that was never used raises no alarm, and is replaced when the container listens', async () => {
  await controller.stop();
  controller = await home.controller({ vault: { wrappingTTL: '2s' } });
  const [listens, expired] = [Promise.withResolvers<void>(), receiver(afterItsTime)];
  const late = await home.pod({ image: startingWhen(listens.promise, initWithin) });
  const slow = await home.pod({ image: expired.image });
  const minted = ({ uid }: { uid: string }) => controller.said({ uid, msg: /^minted/ });
  await controller.says({ uid: late.uid, msg: /expired before the init container was listening/ });
  await home.servedPod();
  assert.equal(minted(late).length, 1);
  listens.resolve();
  await late.served();
  assert.equal(minted(late).length, 2);
  await slow.served();
  assert.equal(expired.pushes.length, 2);
  assert.deepEqual(controller.said({ level: 'error' }), []);
});

/** Answers the first push after Vault has forgotten its token. */
const afterItsTime: Reaction = async ({ push, before, answer, succeed }) => {
  if (before === 0) {
    await until('the token has expired', () => isGone(push));
    return answer(410, TOKEN_GONE);
  }
  succeed();
};

function isGone({ token }: Push): Promise<boolean> {
  const body = { token: token.reveal() };
  return isRefused(home.servers.vault.request('POST', 'sys/wrapping/lookup', body), 400);
}
