import assert from 'node:assert/strict';
import { test } from 'node:test';
import { evaluate } from '../../../../src/cli/common/admission/cel.ts';
import { injected, policyWith } from '../../../support/inject/inject.ts';
import { APP, agentPod, ourPod, withApp } from '../../../support/inject/pods.ts';

const policy = policyWith({ roleIds: [{ approle: 'web', namespaces: '', roleId: 'id' }] });
const BOTH = { cpu: '1', memory: '1Gi' };
const SMALL = { cpu: '100m', memory: '100Mi' };
const limiting = (limits: object, requests?: object) =>
  withApp({ resources: { limits, requests } });

/** Such as `cpu 10m/- memory 64Mi/128Mi`: each request and limit. */
async function sizesIn(pod: object): Promise<string> {
  const { requests = {}, limits = {} } = (await injected(policy, pod)).spec.initContainers[0]
    .resources;
  const names = Object.keys({ ...requests, ...limits }).sort();
  return names.map((name) => `${name} ${requests[name] ?? '-'}/${limits[name] ?? '-'}`).join(' ');
}

const USUAL = 'cpu 10m/- memory 64Mi/128Mi';
const GUARANTEED = 'cpu 250m/250m memory 128Mi/128Mi';

for (const [what, pod, expected] of [
  ['a pod without resources', ourPod(), USUAL],
  ['a limit on CPU', ourPod({}, limiting({ cpu: 8 })), 'cpu 10m/250m memory 64Mi/128Mi'],
  [
    'a limit that one container lacks',
    ourPod({}, { ...limiting(BOTH), initContainers: [{ ...APP, name: 'b' }] }),
    USUAL,
  ],
  [
    'a limit on disk space, and a GPU',
    ourPod({}, limiting({ 'ephemeral-storage': '9Gi', 'example.com/gpu': 1 })),
    'cpu 10m/- ephemeral-storage -/64Mi memory 64Mi/128Mi',
  ],
  ['a Guaranteed pod', ourPod({}, limiting(BOTH)), GUARANTEED],
  [
    'equal amounts in other words',
    ourPod({}, limiting({ cpu: 1.1, memory: '1Gi' }, { cpu: '1100m', memory: 2 ** 30 })),
    GUARANTEED,
  ],
  [
    'a smaller request',
    ourPod({}, limiting(BOTH, { cpu: '999m' })),
    'cpu 10m/250m memory 64Mi/128Mi',
  ],
  ["a pod's own requests", ourPod({}, { resources: { requests: BOTH } }), 'cpu 0/- memory 0/128Mi'],
  [
    "a pod's own limits, which become its requests",
    ourPod({}, { resources: { limits: BOTH } }),
    '',
  ],
  [
    "a pod's own limits below ours",
    ourPod({ 'limits-cpu': '1' }, { resources: { requests: SMALL, limits: SMALL } }),
    'cpu 0/100m memory 0/100Mi',
  ],
  [
    "a placeholder in a pod's own limits",
    ourPod({}, { ...limiting(BOTH), resources: { limits: { memory: '$MEMORY' } } }),
    'cpu 0/0 memory 0/128Mi',
  ],
  [
    'a Guaranteed pod whose CPU is the sum of its containers',
    ourPod({}, { ...limiting(BOTH), resources: { limits: { memory: '1Gi' } } }),
    'cpu 250m/250m memory 0/128Mi',
  ],
  [
    'a Guaranteed pod whose own requests have room for our limits',
    ourPod({}, { ...limiting(SMALL), resources: { requests: BOTH } }),
    'cpu 0/250m memory 0/128Mi',
  ],
  ['a request above the limit', ourPod({ 'requests-memory': '1G' }), 'cpu 10m/- memory 1G/1G'],
  ['a limit below the request', ourPod({ 'limits-cpu': '5m' }), 'cpu 5m/5m memory 64Mi/128Mi'],
  ['a limit of 0', ourPod({ 'limits-memory': '0' }), 'cpu 10m/- memory 64Mi/-'],
  [
    'a request in a Guaranteed pod',
    ourPod({ 'requests-cpu': '50m', 'requests-memory': '1Gi' }, limiting(BOTH)),
    'cpu 250m/250m memory 1Gi/1Gi',
  ],
  [
    "the injector's annotations",
    agentPod({
      'agent-limits-cpu': '1',
      'agent-requests-mem': '32Mi',
      'agent-limits-mem': '',
      'agent-limits-ephemeral': '1Gi',
    }),
    'cpu 10m/1 ephemeral-storage -/1Gi memory 32Mi/-',
  ],
] as const) {
  test(`the init container's resources with ${what}`, async () => {
    assert.equal(await sizesIn(pod), expected);
  });
}

test('a Guaranteed pod without room for our limits gets its requests as limits, until it has room', async () => {
  const requests = { cpu: '300m', memory: '300Mi' };
  const containers = ['a', 'b', 'c'].map((name) => ({
    ...APP,
    name,
    resources: { limits: SMALL },
  }));
  const once = await injected(policy, ourPod({}, { containers, resources: { requests } }));
  assert.deepEqual(once.spec.resources, { requests, limits: requests });
  assert.deepEqual(await injected(policy, once), once);
  once.spec.containers = [APP];
  assert.deepEqual((await injected(policy, once)).spec.resources, { requests });
});

test('quantities are read as Kubernetes reads them', () => {
  for (const [text, amount] of Object.entries({
    '5n': 5e-9,
    '.5': 0.5,
    '2k': 2e3,
    '1.5Ki': 1536,
    '12e6': 12e6,
    '1E': 1e18,
    '1E3': 1e3,
  })) {
    assert.equal(evaluate(`quantity('${text}')`, {}), amount);
  }
  assert.throws(() => evaluate("quantity('1 GB')", {}), /"1 GB" is not a quantity/);
});
