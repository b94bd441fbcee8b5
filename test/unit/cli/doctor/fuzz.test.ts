import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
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
const anyTime = fc.oneof(
  anyText,
  fc.date({ noInvalidDate: true }).map((date) => date.toISOString()),
);

/** The output must be printable, and must not fill the screen. */
function isFit(finding: Finding): void {
  const told = inShort(finding);
  assert.doesNotMatch(told, /[\p{Cc}\p{Cf}\p{Cs}]/u);
  assert.ok(told.length < 2_000, told);
}

/** The API server keeps to the types, but may leave out any field, and its texts may come from anyone. */
const some = (model: Record<string, fc.Arbitrary<unknown>>) =>
  fc.record(model, { requiredKeys: [] });
const few = (item: fc.Arbitrary<unknown>) => fc.array(item, { maxLength: 3 });

test('any texts in reviews and Events become readable', async () => {
  const userInfo = some({ username: anyText });
  const reason = fc.constantFrom('VaultSecretDelivered', 'VaultSecretFailed', 'Other');
  const answers = some({
    status: some({ userInfo, allowed: fc.boolean(), evaluationError: anyText }),
    items: few(some({ reason, message: anyText, lastTimestamp: anyTime, count: fc.nat() })),
  });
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
  const spec = some({ holderIdentity: anyText, acquireTime: anyTime, renewTime: anyTime });
  const own = { serviceNamespace: 'kv', service: 'kv' };
  await fc.assert(
    fc.asyncProperty(some({ spec }), async (answer) => {
      const clock = virtualClock();
      const election = examineElection(answering(answer), own, clock);
      await clock.advanceAsync(10_000);
      isFit((await election).finding);
    }),
  );
});

test('S18 any pod leads to a readable report about its steps', async () => {
  const name = fc.constant('init');
  const state = some({ waiting: some({ reason: anyText, message: anyText }), running: some({}) });
  const anyPod = fc.record({
    metadata: fc.record({
      uid: fc.constant('u'),
      name: fc.constant('n'),
      namespace: fc.constant('shop'),
      annotations: fc.record(
        {
          'pod.boostport.com/vault-approle': anyText,
          'pod.boostport.com/vault-init-container': fc.oneof(name, anyText),
          'pod.boostport.com/vault-init-port': anyText,
        },
        { requiredKeys: [] },
      ),
    }),
    spec: some({ initContainers: few(fc.record({ name })) }),
    status: some({ initContainerStatuses: few(fc.record({ name, state })), podIP: anyText }),
  });
  const options = { authorization: [], allowLoopback: false };
  await fc.assert(
    fc.asyncProperty(anyPod, async (pod) => {
      const [, found] = await findPod(
        answering({ items: [pod] }),
        { namespace: 'shop', name: 'n' },
        undefined,
      );
      assert.ok(found);
      const scope = podScope({ kind: 'one', name: 'shop' });
      checkSteps(found, scope, options, 0).forEach(isFit);
    }),
  );
});
