import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  checkEligibility,
  type IneligibleReason,
} from '../../../../src/controller/delivery/eligibility.ts';
import { eventForReport } from '../../../../src/controller/delivery/reporters/event-reporter.ts';
import { type AuthorizationRule, compileGlob } from '../../../../src/shared/base/pattern.ts';
import { decodePod, type PodFacts } from '../../../../src/shared/kube/pod-facts.ts';
import { ANNOTATION } from '../../../../src/shared/wire/annotations.ts';
import { anyCharacter } from '../../../support/any-character.ts';
import { aPod, type PodBuilder } from '../../../support/delivery/pods.ts';
import { asPod } from '../../../support/kube/pod-json.ts';
import { adviceFor } from '../../../support/messages.ts';

const OPTIONS = { authorization: undefined, allowLoopback: false };
const POD = aPod();

const ELIGIBLE: readonly [what: string, pod: PodBuilder][] = [
  ['S5 a pod whose init container runs', POD],
  [
    'S8 one whose init container runs again while its phase is Running',
    POD.inPhase('Running').restarted(0),
  ],
  ['S8 one whose init container has no container id yet', POD.runningWithoutId()],
  ['S8 a native sidecar that is not started yet', POD.asSidecar(false)],
  ['S8 a native sidecar that runs again beside its app', POD.asSidecar(false).inPhase('Running')],
  ['S5 one with an IPv6 address', POD.at('fd00::1')],
  ['S5 one with its own port', POD.onPort('50001')],
  ['S5 one on its node’s network', POD.onHostNetwork()],
];

for (const [what, pod] of ELIGIBLE) {
  test(`${what} is eligible`, () => {
    assert.equal(checkEligibility(pod.facts(), OPTIONS).kind, 'eligible');
  });
}

const NOTHING: readonly [what: string, pod: PodBuilder][] = [
  [
    'S5 a pod without any of the annotations',
    POD.asking(undefined).naming(undefined).withoutContainer(),
  ],
  ['S5 a pod that is being deleted', POD.deleting()],
  ['S5 a pod that has ended', POD.inPhase('Succeeded')],
  ['S5 a pod that has failed', POD.inPhase('Failed').ended(1)],
  ['S12 a pod whose init container ended well', POD.ended(0)],
  ['S3 a running pod whose init container ended well', POD.inPhase('Running').ended(0)],
  ['S8 a native sidecar that is started', POD.asSidecar(true)],
  [
    'S3 a running pod whose annotation misnames the init container that has served it',
    POD.inPhase('Running').withoutContainer(),
  ],
];

for (const [what, pod] of NOTHING) {
  test(`${what} needs no credential`, () => {
    assert.deepEqual(checkEligibility(pod.facts(), OPTIONS), { kind: 'not-needed' });
  });
}

const INELIGIBLE: readonly [reason: IneligibleReason, what: string, pod: PodBuilder][] = [
  ['no-approle-annotation', 'S5 names an init container only', POD.asking(undefined)],
  [
    'no-init-container-annotation',
    'S5 names an AppRole only',
    POD.naming(undefined).withoutContainer(),
  ],
  [
    'init-container-absent',
    'S5 names an init container that it does not have',
    POD.withoutContainer(),
  ],
  ['init-container-not-running', 'S5 has its init container still to start', POD.waiting()],
  ['init-container-not-running', 'S5 has an init container that failed', POD.ended(1)],
  ['no-ip', 'S5 has no IP yet', POD.at()],
  ['unfit-ip', 'S5 has a loopback address', POD.at('127.0.0.1')],
  ['unfit-ip', 'S5 has the cloud’s metadata address', POD.at('169.254.169.254')],
  ['unfit-ip', 'S5 has an address that is none', POD.at('evil.example')],
  ['unfit-ip', 'S5 has a loopback address in IPv6 clothes', POD.at('::ffff:127.0.0.1')],
  ['mirror-pod', 'S9 is a mirror pod', POD.mirrored()],
  ['bad-role-name', 'S16 has a path for a role', POD.asking('../../sys/seal')],
  ['bad-role-name', 'S16 has an empty role', POD.asking('')],
  ['bad-role-name', 'S16 has a role too long for Vault', POD.asking('r'.repeat(513))],
  ['bad-port', 'S5 names a port that is not declared', POD.onPort('50001', [50_002])],
  ['bad-port', 'S5 names a privileged port', POD.onPort('443')],
  ['bad-port', 'S5 names a port that is none', POD.onPort('70000', [70_000])],
  ['bad-port', 'S5 names a port in words', POD.onPort('1e4', [10_000])],
];

for (const [reason, what, pod] of INELIGIBLE) {
  test(`a pod that ${what} is not eligible: ${reason}`.replace(/^(.*?)(S\d+) /, '$2 $1'), () => {
    const eligibility = checkEligibility(pod.facts(), OPTIONS);
    assert.partialDeepStrictEqual(eligibility, { kind: 'ineligible', reason });
  });
}

test('S9 a role name in capitals is checked and minted for in lower case, as in Vault', () => {
  const eligibility = checkEligibility(POD.asking('WEB').facts(), OPTIONS);
  assert.equal(eligibility.kind === 'eligible' && eligibility.pod.role.name, 'web');
});

test('S16 any annotation text leads to a result with a readable detail', async () => {
  const anyText = fc.oneof(
    fc.string({ unit: anyCharacter, maxLength: 700 }),
    fc.constantFrom('__proto__', 'constructor', '%s%n', '$&'),
  );
  const optional = fc.option(anyText, { nil: undefined });
  await fc.assert(
    fc.property(optional, optional, optional, (approle, initContainer, initPort) => {
      const facts = { ...POD.facts(), approle, initContainer, initPort };
      const eligibility = checkEligibility(facts, OPTIONS);
      if (eligibility.kind === 'eligible') {
        assert.match(eligibility.pod.role.name, /^[a-z0-9_]([a-z0-9_.-]*[a-z0-9_])?$/);
        assert.ok(eligibility.pod.role.name.length <= 512);
        assert.equal(eligibility.pod.port, 50_000);
      }
      if (eligibility.kind === 'ineligible') {
        assert.ok(eligibility.detail.length <= 200);
        assert.doesNotMatch(eligibility.detail, /[\p{Cc}\p{Cf}\p{Cs}]/u);
      }
    }),
    { numRuns: 2_000 },
  );
});

type Asked = Partial<PodFacts> & { readonly role?: string };

function applicant({ role = 'web', ...others }: Asked): PodFacts {
  return { ...POD.asking(role).facts(), ...others };
}

/** The text of the pod's Event; undefined if the pod is eligible. */
function refusalOf(pod: PodFacts, rules?: readonly Rule[]): string | undefined {
  const result = checkEligibility(pod, { ...OPTIONS, authorization: rules?.map(rule) });
  if (result.kind === 'eligible') return undefined;
  assert.equal(result.kind, 'ineligible');
  return eventForReport({ ...result, pod })?.message ?? '';
}

interface Rule {
  readonly approles: readonly string[];
  readonly namespaces: readonly string[];
  readonly serviceAccounts?: readonly string[];
  readonly hostNetwork?: boolean;
}

function rule({ approles, namespaces, serviceAccounts, hostNetwork }: Rule): AuthorizationRule {
  return {
    approles: approles.map(compileGlob),
    namespaces: namespaces.map(compileGlob),
    hostNetwork: hostNetwork ?? false,
    ...(serviceAccounts && { serviceAccounts: serviceAccounts.map(compileGlob) }),
  };
}

const SHOP: Rule = { approles: ['web', 'db-*'], namespaces: ['shop', 'shop-*'] };

const CASES: readonly [what: string, readonly Rule[] | undefined, Asked, allowed: boolean][] = [
  ['no authorization at all allows everything', undefined, { role: 'root', namespace: 'x' }, true],
  ['no authorization allows the host network too', undefined, { hostNetwork: true }, true],
  ['an empty list of rules refuses everything', [], {}, false],
  ['role and namespace match', [SHOP], {}, true],
  ['globs match', [SHOP], { role: 'db-eu', namespace: 'shop-2' }, true],
  ['the role matches alone', [SHOP], { namespace: 'bank' }, false],
  ['the namespace matches alone', [SHOP], { role: 'vault-admin' }, false],
  ['a pattern matches only the whole name', [SHOP], { namespace: 'my-shop' }, false],
  ['a name that a pattern is the beginning of', [SHOP], { role: 'website' }, false],
  ['the second rule allows', [{ ...SHOP, approles: ['x'] }, SHOP], {}, true],
  [
    'rules are not mixed',
    [
      { approles: ['web'], namespaces: ['bank'] },
      { approles: ['money'], namespaces: ['shop'] },
    ],
    {},
    false,
  ],
  [
    "another role's rule lends no service account",
    [
      { ...SHOP, serviceAccounts: ['web'] },
      { ...SHOP, approles: ['x'] },
    ],
    {},
    false,
  ],
  [
    "another service account's rule lends no host network",
    [SHOP, { ...SHOP, serviceAccounts: ['agent'], hostNetwork: true }],
    { hostNetwork: true },
    false,
  ],
  ['the service account matches', [{ ...SHOP, serviceAccounts: ['de*'] }], {}, true],
  ['another service account', [{ ...SHOP, serviceAccounts: ['web'] }], {}, false],
  ['an empty list of service accounts allows none', [{ ...SHOP, serviceAccounts: [] }], {}, false],
  ['the host network without a rule for it', [SHOP], { hostNetwork: true }, false],
  ['the host network with one', [{ ...SHOP, hostNetwork: true }], { hostNetwork: true }, true],
  ['a rule for the host network allows other pods too', [{ ...SHOP, hostNetwork: true }], {}, true],
];

for (const [what, rules, asked, allowed] of CASES) {
  test(`S9 ${allowed ? 'allowed' : 'refused'}: ${what}`, () => {
    assert.equal(refusalOf(applicant(asked), rules) === undefined, allowed);
  });
}

test('S9 a refusal names what the closest rule lacks', () => {
  const rules = [
    { ...SHOP, namespaces: ['bank'] },
    { ...SHOP, serviceAccounts: ['default'] },
  ];
  const refusal = (asked: Asked) => refusalOf(applicant(asked), rules) ?? '';
  assert.match(
    refusal({ namespace: 'office' }),
    adviceFor('VaultSecretFailed', 'not-authorized, namespaces'),
  );
  assert.match(
    refusal({ role: 'money' }),
    adviceFor('VaultSecretFailed', 'not-authorized, approles'),
  );
  assert.match(refusal({ serviceAccount: 'cron' }), /"cron".* serviceAccounts/);
  assert.match(refusal({ hostNetwork: true }), /hostNetwork: true/);
});

test('S5 KEEP_RENEWING without restartPolicy: Always is refused by that name', () => {
  const refusal = (values: readonly (string | undefined)[], restartPolicy?: string) => {
    const env = values.map((value) => ({ name: 'KEEP_RENEWING', value }));
    const annotations = { [ANNOTATION.approle]: 'web', [ANNOTATION.initContainer]: 'init' };
    const initContainerStatuses = [{ name: 'init', state: { running: {} } }];
    const pod = decodePod(
      asPod({
        metadata: { uid: 'u', namespace: 'shop', name: 'web', annotations },
        spec: { initContainers: [{ name: 'init', env, restartPolicy }] },
        status: { podIP: '10.0.0.1', initContainerStatuses },
      }),
    );
    return refusalOf(pod ?? assert.fail());
  };
  for (const values of [['true'], [' Yes\n'], ['false', '1']]) {
    assert.match(refusal(values) ?? '', /"init".* KEEP_RENEWING.*restartPolicy: Always/);
  }
  for (const values of [[], [undefined], ['true', 'false']])
    assert.equal(refusal(values), undefined);
  assert.equal(refusal(['true'], 'Always'), undefined);
});
