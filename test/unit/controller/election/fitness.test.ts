/** The parts of a controller's fitness. test/simulation/fleet-fitness.test.ts has whole fleets. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Fitness } from '../../../../src/controller/election/election.ts';
import { FitnessMonitor } from '../../../../src/controller/election/fitness/monitor.ts';
import { PeerContact } from '../../../../src/controller/election/fitness/peer-contact.ts';
import { reportFitness } from '../../../../src/controller/election/fitness/reporter.ts';
import { VaultContact } from '../../../../src/controller/election/fitness/vault-contact.ts';
import { WatchProgress } from '../../../../src/controller/election/fitness/watch-progress.ts';
import {
  encodeHello,
  type Greet,
  readHello,
} from '../../../../src/controller/election/peer-port.ts';
import { FinalKubeError } from '../../../../src/shared/kube/api/kube-error.ts';
import type { PodNotice } from '../../../../src/shared/kube/events/events-api.ts';
import type { Peer } from '../../../../src/shared/kube/peers.ts';
import { RetryableVaultError } from '../../../../src/shared/vault/client/vault-error.ts';
import { recordedLog } from '../../../support/telemetry/recorded-log.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const SELF = { ip: '10.0.0.1', podName: 'a', nodeName: 'one' };
const OTHER = { ip: '10.0.0.2', podName: 'b', nodeName: 'two' };

/** A contact whose peers send `hello.line`, or nothing. */
function contactWith(...others: Peer[]) {
  const clock = virtualClock();
  const hello: { line?: string } = {};
  const changes: string[] = [];
  let open = 0;
  const greet: Greet = (_, onReached) => {
    const connection = new DisposableStack();
    const said = readHello(hello.line ?? '');
    open += 1;
    connection.defer(() => (open -= 1));
    connection.defer(clock.callAt(clock.now() + 1, () => said && onReached(said)));
    return connection;
  };
  const peers = () => ({ self: SELF, others });
  const onPodChange = (version: string) => changes.push(version);
  const contact = new PeerContact({ clock, greet, port: 45_680, peers, onPodChange });
  const advanceSeconds = (seconds: number) => {
    for (let n = 0; n < seconds; n += 1) {
      contact.check();
      clock.advance(1_000);
    }
    return contact.unfitness()?.detail;
  };
  return { clock, contact, hello, changes, advanceSeconds, open: () => open };
}

test('S48 only the silence of a ready controller on another node makes a controller unfit', () => {
  assert.equal(contactWith().advanceSeconds(60), undefined);
  assert.equal(contactWith({ ...OTHER, isUnready: true }).advanceSeconds(60), undefined);
  assert.equal(contactWith({ ...OTHER, nodeName: 'one' }).advanceSeconds(60), undefined);
  assert.equal(contactWith(OTHER).advanceSeconds(60), 'no answer from 10.0.0.2:45680');
});

test('S48 a controller is unfit after three rounds without an answer, however late it began to ask', () => {
  const { clock, contact, hello, advanceSeconds, open } = contactWith(OTHER);
  clock.advance(60_000);
  assert.equal(advanceSeconds(4), undefined);
  assert.notEqual(advanceSeconds(2), undefined);
  hello.line = encodeHello('b_1');
  assert.deepEqual([advanceSeconds(2), open()], [undefined, 1]);
  contact[Symbol.dispose]();
  assert.equal(open(), 0);
});

test('S48 only a version that a peer has just seen is compared, because etcd may have been restored', () => {
  const { hello, changes, advanceSeconds } = contactWith(OTHER);
  for (const version of ['900', '900', '12', '12', '13']) {
    hello.line = encodeHello('b_1', version);
    advanceSeconds(4);
  }
  assert.deepEqual(changes, ['12', '13']);
});

test('S48 a watch is behind only while it stands still before a change that another has seen', () => {
  const clock = virtualClock();
  const progress = new WatchProgress(clock);
  const reasonAfter = (version: string, other = new WatchProgress(clock)) => {
    other.advanced(version, true);
    progress.compare(other.lastChange ?? '');
    clock.advance(5_000);
    return progress.unfitness()?.reason;
  };
  progress.advanced('9', true);
  progress.advanced('100', false);
  assert.match(progress.lastChange ?? '', /^9 /);
  assert.equal(reasonAfter('101', new WatchProgress(clock, 'other pods')), undefined);
  assert.deepEqual(
    ['99', '100', '101'].map((one) => reasonAfter(one)),
    [undefined, undefined, 'watch'],
  );
  const error = new FinalKubeError('forbidden', 'watch pods', 'no');
  progress.take({ kind: 'failing', verb: 'watch', error, retryInMs: 1 });
  assert.equal(reasonAfter('102'), undefined, 'all controllers have the same rights');
  progress.take({ kind: 'recovered', verb: 'watch' });
  assert.equal(reasonAfter('103'), 'watch');
  progress.advanced('101', true);
  assert.equal(progress.unfitness(), undefined);
});

test('S48 a controller without a valid token is unfit, and sends no lookups', () => {
  const client = { send: () => assert.fail('a lookup'), close() {} };
  const token = () => ({ kind: 'expired', reason: 'expired at noon' }) as const;
  const contact = new VaultContact({ clock: virtualClock(), client, healthClient: client, token });
  contact.check(true);
  const detail = 'it has no valid token (expired at noon)';
  assert.deepEqual(contact.unfitness(), { reason: 'vault', detail });
});

test('S48 a standby replaces an unfit leader only after ten seconds without a failed lookup', async () => {
  const { clock, contact: peers } = contactWith();
  const data = { policies: [], ttl: 60, creation_ttl: 60 };
  let lookups = 0;
  const send = async () => {
    lookups += 1;
    if (lookups % 5 > 0 || lookups > 30) return JSON.stringify({ data });
    throw new RetryableVaultError('unavailable', 'look up the token', 'overloaded');
  };
  const token = () => ({ kind: 'valid', reason: '' }) as const;
  const client = { send, close() {} };
  const said: Fitness[] = [];
  using monitor = new FitnessMonitor({
    clock,
    election: {
      leader: () => undefined,
      unfitLeader: () => ({ identity: 'b_1', reason: 'vault' }),
      setFitness: (fitness) => said.push(fitness),
      check: { state: () => 'ok' } as never,
    },
    vault: new VaultContact({ clock, client, healthClient: client, token }),
    watch: new WatchProgress(clock),
    peers,
    report() {},
  });
  monitor.start();
  await clock.advanceAsync(39_000);
  assert.deepEqual(
    said.filter(({ unfit, replaces }) => unfit ?? replaces),
    [],
  );
  await clock.advanceAsync(3_000);
  assert.equal(said.at(-1)?.replaces, 'b_1');
});

test('S48 a leader that steps aside gets the Event VaultLeaderReplaced, which says for whom and why', () => {
  const notices: PodNotice[] = [];
  const pod = { namespace: 'home', name: 'a', uid: 'u' };
  const { logger } = recordedLog(virtualClock());
  const outputs = { logger, pod, nodeName: 'one', write: (one: PodNotice) => notices.push(one) };
  const unfitness = { reason: 'vault', detail: 'no answer' } as const;
  reportFitness(outputs, { kind: 'unfit', unfitness });
  reportFitness(outputs, { kind: 'stepped-aside', unfitness, successor: 'b_1' });
  assert.partialDeepStrictEqual(notices, [{ pod, reason: 'VaultLeaderReplaced' }]);
  assert.match(
    notices.map(({ message }) => message).join(),
    /^[^,]* a on node one .* for b, .*Vault/,
  );
});
