import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  checkElectionForPod,
  examineElection,
} from '../../../../../src/cli/doctor/cluster/election.ts';
import {
  FinalKubeError,
  RetryableKubeError,
} from '../../../../../src/shared/kube/api/kube-error.ts';
import { UNFIT_REASONS } from '../../../../../src/shared/wire/unfit.ts';
import { answering } from '../../../../support/doctor/answering-client.ts';
import { inShort } from '../../../../support/doctor/findings.ts';
import { VIRTUAL_EPOCH, virtualClock } from '../../../../support/virtual-clock.ts';

const OWN = { serviceNamespace: 'kv', service: 'vault' };

/** As written by the API server, this long before the virtual time starts. */
function ago(ms: number): string {
  return new Date(VIRTUAL_EPOCH - ms).toISOString().replace('Z', '000Z');
}

function heldBy(holderIdentity: unknown, renewedMsAgo: number, acquiredMsAgo = 60_000) {
  const [acquireTime, renewTime] = [ago(acquiredMsAgo), ago(renewedMsAgo)];
  return { spec: { holderIdentity, acquireTime, renewTime } };
}

/** The findings if the API server gives these answers in turn, and then repeats the last one. */
async function examined(...answers: readonly unknown[]) {
  const clock = virtualClock();
  const client = answering(...answers);
  const election = examineElection(client, OWN, clock);
  await clock.advanceAsync(60_000);
  return { ...(await election), requests: client.requests };
}

const LEADING = heldBy('kv-7d4f_0b6e', 300);
const SILENT = heldBy('kv-7d4f_0b6e', 180_000);
const UNFIT = {
  ...LEADING,
  metadata: { annotations: { 'lease.boostport.com/unfit': 'nodes kv-7d4f_0b6e' } },
};
const ABSENT = new FinalKubeError('notFound', 'get the Lease', '404 not found');
const FORBIDDEN = new FinalKubeError('forbidden', 'get the Lease', '403 no');
const AWAY = new RetryableKubeError('unreachable', 'get the Lease', 'ECONNRESET');

/** `looks`: the number of requests until the result is certain. By default, one for each answer. */
const LEASES: readonly [what: string, answers: unknown[], says: RegExp, looks?: number][] = [
  [
    'is being renewed',
    [LEADING],
    /^ok kubernetes\.election: kv-7d4f has been the leader for 1m, and renewed its Lease 300ms ago$/,
  ],
  [
    'does not say since when it is held',
    [{ spec: { holderIdentity: 'me', acquireTime: 'soon', renewTime: ago(0) } }],
    /^ok .* me is the leader, and renewed its Lease 0ms ago$/,
  ],
  [
    'is held by an identity without a pod’s name',
    [heldBy('_x', 0)],
    /^ok .* _x has been the leader for 1m, /,
  ],
  [
    'is renewed by a clock that is a little ahead',
    [heldBy('kv_1', -2_000, -1_000)],
    /^ok .* kv has been the leader for 0ms, and renewed its Lease 0ms ago$/,
  ],
  [
    'is renewed by a clock that is behind',
    [SILENT, SILENT, heldBy('kv-7d4f_0b6e', 179_000)],
    /^ok .* kv-7d4f is the leader, and is renewing its Lease; its clock differs from this machine's$/,
  ],
  [
    'is renewed by a clock that is far ahead',
    [heldBy('kv_1', -90_000), heldBy('kv_1', -91_000)],
    /^ok .* kv is the leader, and is renewing its Lease; its clock/,
  ],
  [
    'is taken over while it is looked at',
    [SILENT, heldBy('kv-other_1', 0)],
    /^ok .* kv-other has been the leader for 1m1s, and renewed its Lease 1s ago$/,
  ],
  [
    'is held by a clock that was ahead, and not renewed',
    [heldBy('kv_1', -8_000)],
    /^warning .* kv holds the Lease kv\/vault, and has not renewed it for 5s → /,
    6,
  ],
  [
    'has the note of an unfit leader',
    [UNFIT],
    new RegExp(`^warning .* the leader kv-7d4f cannot ${UNFIT_REASONS.nodes.cannot}, .* → .*MTU`),
  ],
  ['is not there', [ABSENT], /^warning .* there is no leader: there is no Lease kv\/vault → /],
  [
    'has no holder',
    [heldBy('', 0)],
    /^warning .* there is no leader: no controller holds the Lease kv\/vault → .*readyz\?verbose/,
  ],
  ['is nonsense', ['nonsense'], /^warning .* no controller holds the Lease/],
  [
    'is given back while it is looked at',
    [SILENT, heldBy('', 0)],
    /^warning .* no controller holds the Lease/,
  ],
  [
    'is not renewed any more',
    [SILENT],
    /^warning .* there is no leader: kv-7d4f holds the Lease kv\/vault, and has not renewed it for 5s; the last renewal was 3m5s ago, by this machine's clock → /,
    6,
  ],
  [
    'was never renewed',
    [{ spec: { holderIdentity: 'kv_1' } }],
    /^warning .* kv holds the Lease kv\/vault, and has not renewed it for 5s → /,
    6,
  ],
  ['cannot be read', [FORBIDDEN], /^skipped .* the leader is unknown: get the Lease: 403 no$/],
  ['can be read no more', [SILENT, AWAY], /^skipped .* the leader is unknown: .*ECONNRESET/],
];

for (const [what, answers, says, looks = answers.length] of LEASES) {
  test(`a Lease that ${what}: ${says.source}`, async () => {
    const { finding, requests } = await examined(...answers);
    assert.match(inShort(finding), says);
    assert.equal(requests.length, looks);
  });
}

test('only the leader’s Lease is requested, and only read', async () => {
  const { requests } = await examined(LEADING);
  const path = '/apis/coordination.k8s.io/v1/namespaces/kv/leases/vault';
  assert.deepEqual(requests, [{ name: 'get the Lease', path }]);
});

test('S18 any text in the Lease becomes readable', async () => {
  const { finding } = await examined(heldBy(`\u001b[31m${'x'.repeat(1_000)}`, 0));
  assert.doesNotMatch(finding.reason, /\p{Cc}/u);
  assert.ok(finding.reason.length < 300);
});

test('while there is no leader, that is why a pod waits', async () => {
  const forPod = async (answer: unknown) => inShort(checkElectionForPod(await examined(answer)));
  assert.match(
    await forPod(ABSENT),
    /^failed kubernetes\.election: the pod is waiting because there is no leader: there is no Lease kv\/vault → start/,
  );
  assert.match(await forPod(LEADING), /^ok /);
  assert.match(await forPod(UNFIT), /^warning /, 'that leader may still serve pods');
  assert.match(await forPod(FORBIDDEN), /^skipped /);
});
