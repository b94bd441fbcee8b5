import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { examineElection } from '../../../../src/cli/doctor/cluster/election.ts';
import {
  examineIdentity,
  examineRight,
  rightsOfController,
} from '../../../../src/cli/doctor/cluster/kubernetes.ts';
import type { Finding } from '../../../../src/cli/doctor/finding.ts';
import { examineLastEvent, findPod } from '../../../../src/cli/doctor/pod/one-pod.ts';
import { checkSteps } from '../../../../src/cli/doctor/pod/pod-steps.ts';
import { podScope } from '../../../../src/shared/kube/follow-pods.ts';
import { anyCharacter } from '../../../support/any-character.ts';
import { aPod } from '../../../support/delivery/pods.ts';
import { answering } from '../../../support/doctor/answering-client.ts';
import { inShort } from '../../../support/doctor/findings.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const anyText = fc.string({ unit: anyCharacter, maxLength: 300 });
const anyJson = fc.jsonValue({ maxDepth: 4, stringUnit: anyCharacter });

/** The output must be printable, and must not fill the screen. */
function isFit(finding: Finding): void {
  const told = inShort(finding);
  assert.doesNotMatch(told, /[\p{Cc}\p{Cf}\p{Cs}]/u);
  assert.ok(told.length < 2_000, told);
}

/** Objects with the fields that are read, and any values. */
function anyWith(...names: string[]): fc.Arbitrary<unknown> {
  const { node } = fc.letrec((tie) => ({
    node: fc.oneof(
      { maxDepth: 5 },
      anyText,
      anyJson,
      fc.record(Object.fromEntries(names.map((name) => [name, tie('node')])), { requiredKeys: [] }),
      fc.array(tie('node'), { maxLength: 3 }),
    ),
  }));
  return node;
}

test('S18 any answer of the API server to reviews and lists becomes readable', async () => {
  const ofReviews = ['status', 'userInfo', 'username', 'allowed', 'evaluationError'];
  const ofEvents = ['items', 'reason', 'message', 'lastTimestamp', 'count'];
  const answers = anyWith(...ofReviews, ...ofEvents);
  const own = { serviceNamespace: 'kv', service: 'kv' };
  const watch = { kind: 'one', name: 'shop' } as const;
  const [right = assert.fail()] = rightsOfController({ ...own, watch }, 'lease');
  await fc.assert(
    fc.asyncProperty(answers, async (answer) => {
      const speaker = { as: undefined, isAnother: true };
      isFit(await examineIdentity(answering(answer), speaker));
      isFit(await examineRight(answering(answer), right));
      isFit(await examineLastEvent(answering(answer), aPod().facts(), 0));
    }),
  );
});

test('S18 any Lease leads to a readable report about the leader', async () => {
  const anyTime = fc.oneof(
    anyText,
    fc.date({ noInvalidDate: true }).map((date) => date.toISOString()),
  );
  const spec = fc.record(
    { holderIdentity: anyText, acquireTime: anyTime, renewTime: anyTime },
    { requiredKeys: [] },
  );
  const own = { serviceNamespace: 'kv', service: 'kv' };
  await fc.assert(
    fc.asyncProperty(fc.oneof(fc.record({ spec }), anyWith('spec')), async (answer) => {
      const clock = virtualClock();
      const finding = examineElection(answering(answer), own, clock);
      await clock.advanceAsync(10_000);
      isFit(await finding);
    }),
  );
});

test('S18 any pod leads to a readable report about its steps', async () => {
  const ofContainers = ['name', 'state', 'waiting', 'running', 'reason', 'message'];
  const anyPod = fc.record({
    metadata: fc.record({
      uid: fc.constant('u'),
      name: fc.constant('n'),
      namespace: fc.constant('shop'),
      annotations: fc.record(
        {
          'pod.boostport.com/vault-approle': anyText,
          'pod.boostport.com/vault-init-container': anyText,
          'pod.boostport.com/vault-init-port': anyText,
        },
        { requiredKeys: [] },
      ),
    }),
    spec: anyWith('initContainers', 'name', 'ports'),
    status: anyWith('initContainerStatuses', ...ofContainers, 'podIP', 'podIPs'),
  });
  const options = { authorization: [], allowLoopback: false };
  await fc.assert(
    fc.asyncProperty(anyPod, async (pod) => {
      const name = { namespace: 'shop', name: 'n' };
      const [, found] = await findPod(answering({ items: [pod] }), name, undefined);
      assert.ok(found);
      const scope = podScope({ kind: 'one', name: 'shop' });
      checkSteps(found, scope, options, 0).forEach(isFit);
    }),
  );
});
