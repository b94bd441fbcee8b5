import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import type { Finding } from '../../../src/doctor/finding.ts';
import { checkApiServer } from '../../../src/doctor/kubernetes/api-server.ts';
import { checkElection, gatherElection } from '../../../src/doctor/kubernetes/election.ts';
import {
  checkIdentity,
  checkRight,
  gatherIdentity,
  reviewRight,
  rightsOfController,
} from '../../../src/doctor/kubernetes/rights.ts';
import { checkLastEvent, lastOf } from '../../../src/doctor/pods/last-event.ts';
import { checkSteps, gatherPod } from '../../../src/doctor/pods/pod-steps.ts';
import { checkHealth } from '../../../src/doctor/vault/health.ts';
import { podScope } from '../../../src/kube/pods-api.ts';
import { aPod } from '../../support/delivery/pods.ts';
import { inShort } from '../../support/doctor/findings.ts';
import { virtualClock } from '../../support/virtual-clock.ts';

const anyText = fc.string({ unit: 'binary', maxLength: 300 });
const anyJson = fc.jsonValue({ maxDepth: 4, stringUnit: 'binary' });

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

const client = (answer: unknown) => ({
  json: async () => answer,
  stream: () => assert.fail('nothing is streamed'),
  close: () => {},
});

test('S18 any answer of Vault about its health and version becomes readable', () => {
  const anyBody = fc.oneof(
    anyText,
    anyWith('initialized', 'sealed', 'standby', 'version', 'gitVersion').map(
      (value) => JSON.stringify(value) ?? '',
    ),
    fc
      .record({ initialized: fc.boolean(), sealed: fc.boolean(), version: anyText })
      .map((it) => JSON.stringify(it)),
    fc.record({ gitVersion: anyText }).map((it) => JSON.stringify(it)),
  );
  fc.assert(
    fc.property(anyBody, fc.nat(599), (body, status) => {
      const probe = { kind: 'answered', status, body, certificate: undefined, skewMs: 0 } as const;
      checkHealth('https://vault', probe, undefined, 0).forEach(isFit);
      const facts = { origin: 'https://api', probe, unverified: false } as const;
      checkApiServer(facts, 0).forEach(isFit);
    }),
  );
});

test('S18 any answer of the API server to reviews and lists becomes readable', async () => {
  const answers = anyWith(
    'status',
    'userInfo',
    'username',
    'allowed',
    'evaluationError',
    'items',
    'reason',
    'message',
    'lastTimestamp',
    'count',
  );
  const own = { serviceNamespace: 'kv', service: 'kv' };
  const [right = assert.fail()] = rightsOfController({ kind: 'one', name: 'shop' }, own);
  await fc.assert(
    fc.asyncProperty(answers, async (answer) => {
      const speaker = { as: undefined, isAnother: true };
      isFit(checkIdentity(await gatherIdentity(client(answer)), speaker));
      isFit(checkRight(right, await reviewRight(client(answer), right)));
      isFit(checkLastEvent(lastOf(answer), aPod().facts(), 0));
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
      const gathering = gatherElection(client(answer), own, clock);
      await clock.advanceAsync(10_000);
      isFit(checkElection(await gathering, own, clock.wallClock()));
    }),
  );
});

test('S18 any pod leads to a readable report about its steps', async () => {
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
    status: anyWith(
      'initContainerStatuses',
      'name',
      'state',
      'waiting',
      'running',
      'reason',
      'message',
      'podIP',
      'podIPs',
    ),
  });
  const options = { authorization: [], allowLoopback: false };
  await fc.assert(
    fc.asyncProperty(anyPod, async (pod) => {
      const name = { namespace: 'shop', name: 'n' };
      const found = await gatherPod(client({ items: [pod] }), name, undefined);
      assert.ok(found.kind === 'found');
      const scope = podScope({ kind: 'one', name: 'shop' });
      checkSteps(found, scope, options, 0).forEach(isFit);
    }),
  );
});
