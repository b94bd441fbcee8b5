/** Which refused logins count against stopping a pod. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeReplica } from '../../../../src/controller/pods/replica.ts';
import { decodePod } from '../../../../src/shared/kube/pod-facts.ts';
import { ANNOTATION } from '../../../../src/shared/wire/annotations.ts';
import { encodeFailure, InitError } from '../../../../src/shared/wire/termination.ts';
import { asPod } from '../../../support/kube/pod-json.ts';
import { aPodStore } from '../../../support/leader.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const UNKNOWN_KEY = new InitError('login-refused', { text: 'no key', cause: 'untrusted-token' });
const NO_ROLE = new InitError('login-refused', 'no role');
const clock = virtualClock();

interface Sample {
  readonly namespace?: string;
  readonly mount?: string;
  /** The admission policy calls its container kubernetes-vault. */
  readonly container?: string;
  readonly minutesOld?: number;
  readonly failure?: InitError;
  readonly phase?: string;
}

/** Without a failure, the pod has its secrets. */
function pod(name: string, sample: Sample = {}) {
  const { namespace = 'bank', mount = 'accounts', container = 'kubernetes-vault' } = sample;
  const { minutesOld = 1, failure, phase = failure ? 'Pending' : 'Running' } = sample;
  const creationTimestamp = new Date(clock.wallClock() - minutesOld * 60_000).toISOString();
  const annotations = { [ANNOTATION.initContainer]: container, [ANNOTATION.onChange]: 'rollout' };
  const env = [{ name: 'VAULT_LOGIN_MOUNT', value: mount }];
  const terminated = failure ? { exitCode: 1, message: encodeFailure(failure) } : { exitCode: 0 };
  const json = asPod({
    metadata: { uid: name, name, namespace, creationTimestamp, annotations },
    spec: { initContainers: [{ name: container, image: 'init', env }], containers: [] },
    status: { phase, initContainerStatuses: [{ name: container, state: { terminated } }] },
  });
  const facts = decodePod(json) ?? assert.fail();
  return { facts, replica: decodeReplica(facts, json) };
}

function holdsShop(...others: readonly ReturnType<typeof pod>[]): boolean {
  const pods = aPodStore(clock);
  const web = pod('web', { namespace: 'shop', minutesOld: 60 });
  for (const { facts } of [web, ...others]) pods.take({ kind: 'pod', facts });
  return pods.logins.isRefused(web.replica);
}

test('an unknown key counts for every namespace, until a pod has logged in', () => {
  const refused = pod('a', { failure: UNKNOWN_KEY });
  assert.deepEqual([holdsShop(refused), holdsShop(refused, pod('a'))], [true, false]);
});

test("one app's own error holds up no other", () => {
  assert.equal(holdsShop(pod('a', { failure: NO_ROLE })), false);
  assert.equal(holdsShop(pod('a', { failure: UNKNOWN_KEY, mount: 'other-cluster' })), false);
});

test('a pod with an init container of its own holds up only its namespace', () => {
  const own = { failure: UNKNOWN_KEY, container: 'own' };
  const results = [pod('a', own), pod('a', { ...own, namespace: 'shop' })].map((one) =>
    holdsShop(one),
  );
  assert.deepEqual(results, [false, true]);
});

test('a failed Job counts only until a newer pod has started, in whichever order they are listed', () => {
  const job = pod('job', { failure: UNKNOWN_KEY, phase: 'Failed', minutesOld: 10 });
  const [older, newer] = [pod('a', { minutesOld: 20 }), pod('b', { minutesOld: 5 })];
  assert.deepEqual(
    [holdsShop(job, older), holdsShop(job, newer), holdsShop(newer, job)],
    [true, false, false],
  );
});

test("a namespace can't go on holding up the others once one of them has logged in", () => {
  const pods = aPodStore(clock);
  const web = pod('web', { namespace: 'shop', minutesOld: 60 });
  const after = (one: ReturnType<typeof pod>) => {
    clock.advance(120_000);
    pods.take({ kind: 'pod', facts: one.facts });
    return pods.logins.isRefused(web.replica);
  };
  const refused = (namespace: string) => pod(namespace, { namespace, failure: UNKNOWN_KEY });
  assert.equal(after(refused('bank')), true);
  assert.equal(after(pod('own', { container: 'own', minutesOld: -1 })), true);
  assert.equal(after(pod('cart', { namespace: 'cart', minutesOld: -1 })), false);
  assert.deepEqual([after(refused('bank')), after(refused('mail'))], [false, true]);
});
