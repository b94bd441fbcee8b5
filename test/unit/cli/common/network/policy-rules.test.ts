import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  type Answer,
  type Connection,
  type Endpoint,
  judge,
} from '../../../../../src/cli/common/network/policy-rules.ts';
import { allowingPolicy } from '../../../../../src/cli/doctor/pod/network/allowing-policy.ts';
import type { NetworkPolicy, StringMap } from '../../../../../src/shared/wire/kubernetes.ts';

const NAME = 'kubernetes.io/metadata.name';

function pod(namespace: string, labels: StringMap, more: Partial<Endpoint['pod']> = {}): Endpoint {
  return {
    ip: '10.0.1.5',
    pod: {
      namespace,
      namespaceLabels: { known: { [NAME]: namespace }, isComplete: true },
      labels: { known: labels, isComplete: true },
      hostNetwork: false,
      ports: [{ name: 'push', containerPort: 50_000 }],
      ...more,
    },
  };
}

function policy(spec: object, namespace = 'shop', name = 'own'): NetworkPolicy {
  return { metadata: { namespace, name }, spec };
}

const PUSH: Connection = {
  from: pod('home', { app: 'controller' }),
  to: pod('shop', { app: 'web' }),
  port: 50_000,
  protocol: 'TCP',
};
const expression = (key: string, operator: string, ...values: string[]) => ({
  matchExpressions: [{ key, operator, values }],
});
const from = (...peers: object[]) => ({ ingress: [{ from: peers }] });
const ports = (...list: object[]) => ({ ingress: [{ ports: list }] });
const HOME = { namespaceSelector: { matchLabels: { [NAME]: 'home' } } };
const UNREAD = { known: { [NAME]: 'home' }, isComplete: false };

const INGRESS: readonly [what: string, spec: object, Answer, change?: Partial<Connection>][] = [
  ['an empty policy', {}, 'no'],
  ['an empty rule', { ingress: [{}] }, 'yes'],
  ['empty lists in a rule', { ingress: [{ from: [], ports: [] }] }, 'yes'],
  ['egress rules without policyTypes', { egress: [{}] }, 'no'],
  ['a policy only for egress', { policyTypes: ['Egress'] }, 'yes'],
  ['a policy for other pods', { podSelector: { matchLabels: { app: 'db' } } }, 'yes'],
  ['In', { podSelector: expression('app', 'In', 'db', 'web') }, 'no'],
  ['NotIn with the value', { podSelector: expression('app', 'NotIn', 'web') }, 'yes'],
  ['NotIn without the label', { podSelector: expression('tier', 'NotIn', 'web') }, 'no'],
  ['Exists', { podSelector: expression('constructor', 'Exists') }, 'yes'],
  ['DoesNotExist', { podSelector: expression('tier', 'DoesNotExist') }, 'no'],
  ['a podSelector alone, which means the same namespace', from({ podSelector: {} }), 'no'],
  ['all namespaces', from({ namespaceSelector: {} }), 'yes'],
  ['both selectors in one peer', from({ ...HOME, podSelector: expression('x', 'Exists') }), 'no'],
  ['both selectors as two peers', from(HOME, { podSelector: expression('x', 'Exists') }), 'yes'],
  [
    'peer and port in two rules',
    { ingress: [{ from: [HOME], ports: [{ port: 1 }] }, { from: [{ podSelector: {} }] }] },
    'no',
  ],
  ['another protocol', ports({ port: 50_000, protocol: 'UDP' }), 'no'],
  ['a protocol without a port', ports({ protocol: 'TCP' }), 'yes'],
  ['a range that ends at the port', ports({ port: 1, endPort: 50_000 }), 'yes'],
  [
    'ranges around the port',
    ports({ port: 1, endPort: 49_999 }, { port: 50_001, endPort: 65_535 }),
    'no',
  ],
  ['the name of the port', ports({ port: 'push' }), 'yes'],
  ['the name of another port', ports({ port: 'push' }), 'no', { port: 8_080 }],
  ['a block with a pod', from({ ipBlock: { cidr: '10.0.0.0/8' } }), 'maybe'],
  [
    'a block with a host',
    from({ ipBlock: { cidr: '10.0.0.0/8' } }),
    'yes',
    { from: { ip: '10.1.1.1' } },
  ],
  ['a block’s exception', from({ ipBlock: { cidr: '10.0.0.0/8', except: ['10.0.1.0/24'] } }), 'no'],
  ['a block of the other family', from({ ipBlock: { cidr: '::/0' } }), 'no'],
  ['a destination with hostNetwork', {}, 'yes', { to: pod('shop', {}, { hostNetwork: true }) }],
  [
    'a source with hostNetwork',
    from(HOME),
    'maybe',
    { from: pod('home', {}, { hostNetwork: true }) },
  ],
  [
    'the name of an unread namespace',
    from(HOME),
    'yes',
    { from: pod('home', {}, { namespaceLabels: UNREAD }) },
  ],
  [
    'a label of an unread namespace',
    from({ namespaceSelector: expression('team', 'Exists') }),
    'maybe',
    { from: pod('home', {}, { namespaceLabels: UNREAD }) },
  ],
];

for (const [what, spec, expected, change] of INGRESS) {
  test(`whether the push is allowed with ${what}: ${expected}`, () => {
    assert.equal(judge([policy(spec)], 'Ingress', { ...PUSH, ...change }).allowed, expected);
  });
}

test('egress is judged by the policies of the source’s namespace, with the destination’s named ports', () => {
  const allowed = (spec: object, namespace = 'home') =>
    judge([policy(spec, namespace)], 'Egress', PUSH).allowed;
  assert.equal(allowed({ egress: [] }), 'yes');
  assert.equal(allowed({ policyTypes: ['Egress'] }), 'no');
  assert.equal(allowed({ policyTypes: ['Egress'] }, 'shop'), 'yes');
  assert.equal(allowed({ egress: [{ ports: [{ port: 'push' }] }] }), 'yes');
  assert.equal(allowed({ egress: [{ to: [{ podSelector: {} }] }] }), 'no');
});

const namespaces = fc.constantFrom('shop', 'home');
const keys = fc.constantFrom('app', 'tier');
const values = fc.constantFrom('a', 'b');
const labels = fc.dictionary(keys, values, { maxKeys: 2 });
const requirements = fc.oneof(
  fc.record({ key: keys, operator: fc.constantFrom('In', 'NotIn'), values: fc.tuple(values) }),
  fc.record({ key: keys, operator: fc.constantFrom('Exists', 'DoesNotExist') }),
);
const optional = { requiredKeys: [] };
const selectors = fc.record(
  { matchLabels: labels, matchExpressions: fc.array(requirements, { maxLength: 1 }) },
  optional,
);
const numbers = fc.constantFrom(8_200, 50_000);
const rules = (key: string) => {
  const peers = fc.array(fc.record({ podSelector: selectors }), { maxLength: 2 });
  const rule = fc.record({ [key]: peers, ports: fc.tuple(fc.record({ port: numbers })) });
  return fc.array(rule, { maxLength: 1 });
};
const specs = fc.record(
  {
    podSelector: selectors,
    policyTypes: fc.subarray(['Ingress', 'Egress']),
    ingress: rules('from'),
    egress: rules('to'),
  },
  optional,
);
const policyLists = fc.array(
  fc.tuple(specs, namespaces).map(([spec, namespace]) => policy(spec, namespace)),
  { minLength: 1, maxLength: 4 },
);
const pods = fc.tuple(namespaces, labels).map(([namespace, known]) => pod(namespace, known));
const connections = fc.record({
  from: pods,
  to: pods,
  port: numbers,
  protocol: fc.constant('TCP'),
});
const DIRECTIONS = ['Ingress', 'Egress'] as const;

test('the doctor’s policy allows the connection, isolates no other pod, and opens no other port', async () => {
  const others = fc.array(connections, { minLength: 20, maxLength: 20 });
  const directions = fc.constantFrom(...DIRECTIONS);
  await fc.assert(
    fc.property(policyLists, directions, connections, others, (before, direction, needed, rest) => {
      const [model] = judge(before, direction, needed).isolating;
      fc.pre(model !== undefined);
      const after = [...before, allowingPolicy(model, direction, needed)];
      assert.equal(judge(after, direction, needed).allowed, 'yes');
      for (const other of rest) {
        for (const way of DIRECTIONS) {
          const [was, is] = [judge(before, way, other), judge(after, way, other)];
          assert.equal(is.isolating.length > 0, was.isolating.length > 0);
          const mayOpen = was.allowed === 'no' && way === direction && other.port === needed.port;
          if (!mayOpen) assert.equal(is.allowed, was.allowed);
        }
      }
    }),
    { numRuns: 300 },
  );
});
