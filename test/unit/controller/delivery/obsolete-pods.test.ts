import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WaitingPods } from '../../../../src/cli/doctor/pod/waiting-pods.ts';
import { problemOf } from '../../../../src/controller/delivery/classify.ts';
import { eventForReport } from '../../../../src/controller/delivery/reporters/event-reporter.ts';
import { findObsolescence } from '../../../../src/controller/workloads/observe/obsolete-pods.ts';
import { systemClock } from '../../../../src/shared/base/clock.ts';
import type { Injection } from '../../../../src/shared/kube/our-container.ts';
import type { PodFacts } from '../../../../src/shared/kube/pod-facts.ts';
import { ANNOTATION } from '../../../../src/shared/wire/annotations.ts';
import { Rig } from '../../../support/delivery/rig.ts';
import { inShort } from '../../../support/doctor/findings.ts';
import {
  CANNOT_PULL,
  CREATED_AT,
  DECLARED,
  exited,
  INJECTED,
  injectedFacts,
  RUNS,
} from '../../../support/kube/injected-pod.ts';
import { adviceFor, messageFor } from '../../../support/messages.ts';

const NEW_IMAGE = { ...INJECTED, image: 'registry.test/init:2' };
const NEW_ADDRESS = { ...INJECTED, address: 'https://bao.test' };
const LATER = CREATED_AT + 90_000;
const cannotCreate = (message: string, reason = 'CreateContainerError') => ({
  state: { waiting: { reason, message } },
});
const RUNS_AS_ROOT = cannotCreate(
  'container has runAsNonRoot and image will run as root (pod: "web-1")',
  'CreateContainerConfigError',
);
const RUNC =
  'failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: error during container init:';
const NO_PROGRAM = exited(
  128,
  `${RUNC} exec: "/usr/bin/node": stat /usr/bin/node: no such file or directory`,
  'StartError',
);
const NO_VAULT = exited(1, 'vault-unavailable: no answer');

const policyWith = (injection: Injection | undefined) => ({
  injectionFor: async () => injection,
  stateFor: async () => 'serves' as const,
});
const obsolescence = (pod: PodFacts, injection: Injection | undefined, now = LATER) =>
  findObsolescence(pod, policyWith(injection), now);

test('which pods are obsolete after a change of the image, and of the address', async () => {
  const appHasRun = { containerStatuses: [{ name: 'app', lastState: exited(255).state }] };
  const initHasRun = {
    initContainerStatuses: [
      { name: 'kubernetes-vault', ...CANNOT_PULL },
      { name: 'migrate', ...exited(0) },
    ],
  };
  const ownVault = {
    annotations: {
      [ANNOTATION.initContainer]: 'kubernetes-vault',
      'vault.hashicorp.com/service': INJECTED.address,
    },
  };
  const crashLoop = { state: { waiting: {} }, lastState: exited(255).state };
  const cases: Record<string, readonly [PodFacts, ...expected: boolean[]]> = {
    "can't pull": [injectedFacts(CANNOT_PULL), true, true],
    'has the wrong architecture': [injectedFacts(crashLoop), true, true],
    'would run as root': [injectedFacts(RUNS_AS_ROOT), true, true],
    'has no such program': [injectedFacts(NO_PROGRAM), true, true],
    'exits without a report': [injectedFacts(exited(1)), true, true],
    'was killed': [injectedFacts(exited(137, '', 'OOMKilled')), false, true],
    'has reported a failure': [injectedFacts(NO_VAULT), false, true],
    'keeps waiting': [injectedFacts(RUNS), false, true],
    'has chosen its own Vault': [injectedFacts(NO_VAULT, { metadata: ownVault }), false, false],
    'has no node': [injectedFacts({}), false, false],
    'has its secrets': [injectedFacts(exited(0)), false, false],
    'declares the container': [injectedFacts(CANNOT_PULL, { metadata: DECLARED }), false, false],
    'is being deleted': [
      injectedFacts(CANNOT_PULL, { metadata: { deletionTimestamp: 'x' } }),
      false,
      false,
    ],
    'ran its app before a reboot': [
      injectedFacts(CANNOT_PULL, { status: appHasRun }),
      false,
      false,
    ],
    'ran a migration before a reboot': [injectedFacts({}, { status: initHasRun }), false, false],
  };
  for (const [name, [pod, ...expected]] of Object.entries(cases)) {
    const answers = [NEW_IMAGE, NEW_ADDRESS, INJECTED, undefined];
    const found = await Promise.all(answers.map((one) => obsolescence(pod, one)));
    assert.deepEqual(found.map(Boolean), [...expected, false, false], name);
  }
  assert.equal(await obsolescence(injectedFacts(RUNS), NEW_ADDRESS, CREATED_AT + 5_000), undefined);
});

test('a sidecar that exits for a new token has no faulty image', () => {
  const status = { phase: 'Running', containerStatuses: [{ name: 'app', ...RUNS }] };
  assert.equal(injectedFacts(exited(3), { status }).ourContainer?.imageFault, undefined);
});

test('a password in an address is not repeated', async () => {
  const address = 'https://admin:hunter2@bao.test';
  const why = await obsolescence(injectedFacts(NO_VAULT), { ...INJECTED, address });
  assert.match(String(why?.detail), /now sets https:\/\/bao\.test$/);
});

async function aLeaderWith(facts: PodFacts, healingRemedy = (): string | undefined => undefined) {
  const rig = new Rig({ remedies: { get: healingRemedy } });
  await rig.leads();
  await rig.watchSays({ kind: 'pod', facts });
  const events = () => rig.reported.splice(0).flatMap((one) => eventForReport(one)?.message ?? []);
  const blame = () => {
    const [pod = assert.fail()] = rig.controller.waitingPods();
    const { reason, owner } = problemOf(pod, rig.clock);
    return `${reason} ${owner}`;
  };
  return { rig, events, blame };
}

test("an image that the policy has added is the platform team's problem, and the pod's own is not", async () => {
  const ours = await aLeaderWith(injectedFacts(CANNOT_PULL));
  assert.match(
    ours.events().join(),
    messageFor('VaultSecretFailed', 'init-image-unavailable', INJECTED.image),
  );
  assert.equal(ours.blame(), 'init-image-unavailable platform');
  const broken = await aLeaderWith(injectedFacts(RUNS_AS_ROOT));
  assert.match(broken.events().join(), messageFor('VaultSecretFailed', 'init-image-broken'));
  assert.equal(broken.blame(), 'init-image-broken platform');
  const own = await aLeaderWith(injectedFacts(CANNOT_PULL, { metadata: DECLARED }));
  assert.deepEqual([own.events(), own.blame()], [[], 'init-container-not-running app']);
});

for (const [cause, status] of [
  [
    'apparmor profile not found shop',
    cannotCreate('failed to generate apparmor spec opts: apparmor profile not found shop'),
  ],
  ['context deadline exceeded', cannotCreate('context deadline exceeded')],
  [
    'not found in $PATH',
    cannotCreate(
      'get apparmor_parser version: exec: "apparmor_parser": executable file not found in $PATH',
    ),
  ],
  [
    'no space left on device',
    exited(
      128,
      `${RUNC} mkdir /run/containerd/${'0'.repeat(64)}: no space left on device`,
      'StartError',
    ),
  ],
  [
    'write: no space left on device',
    cannotCreate('write: no space left on device', 'ErrImagePull'),
  ],
] as const) {
  test(`a start error that ends in "${cause}" is quoted, and the image is not blamed`, async () => {
    const facts = injectedFacts(status);
    const { events, blame } = await aLeaderWith(facts);
    assert.equal(facts.ourContainer?.imageFault, undefined);
    assert.ok(events().join().includes(`${cause}”`));
    assert.equal(blame(), 'init-container-start-error app');
    assert.equal(await obsolescence(facts, NEW_IMAGE), undefined);
  });
}

test('an obsolete pod is still served, and its warning follows healing, is repeated, and hides the others', async () => {
  let healing: string | undefined;
  const { rig, events, blame } = await aLeaderWith(injectedFacts(RUNS), () => healing);
  const why = await obsolescence(injectedFacts(RUNS), NEW_ADDRESS);
  const afterVerdict = () => {
    rig.controller.noteObsolete('uid', why);
    return events();
  };
  const [first = '', ...others] = afterVerdict();
  assert.match(
    first,
    adviceFor('VaultSecretFailed', 'init-container-obsolete', NEW_ADDRESS.address),
  );
  assert.deepEqual([others, afterVerdict(), blame()], [[], [], 'init-container-obsolete platform']);
  assert.equal(rig.asked('mint')[0]?.isOpen, true);

  healing = 'wait for healing';
  assert.match(afterVerdict().join(), /Wait for healing/);
  await rig.watchSays({ kind: 'pod', facts: injectedFacts(NO_VAULT) });
  await rig.watchSays({ kind: 'pod', facts: injectedFacts(CANNOT_PULL) });
  await rig.advance(1_800_000);
  assert.deepEqual([events(), afterVerdict().length], [[], 1]);

  rig.controller.noteObsolete('uid', undefined);
  assert.match(events().join(), messageFor('VaultSecretFailed', 'init-image-unavailable'));
});

test('the doctor fails for a pod that cannot pull, and says when it is obsolete', async () => {
  const clock = { ...systemClock, wallClock: () => LATER };
  const pods = new WaitingPods({
    clock,
    eligibility: { authorization: undefined, allowLoopback: false },
  });
  pods.add(injectedFacts(CANNOT_PULL));
  const causes = [
    [INJECTED, 'init-image-unavailable'],
    [NEW_IMAGE, 'init-container-obsolete'],
  ] as const;
  for (const [injection, cause] of causes) {
    const [, finding = ''] = (await pods.findings(policyWith(injection))).map(inShort);
    assert.match(finding, messageFor('VaultSecretFailed', cause, /^failed /, injection.image));
  }
});
