import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkSteps } from '../../../../../src/cli/doctor/pod/pod-steps.ts';
import { WaitingPods } from '../../../../../src/cli/doctor/pod/waiting-pods.ts';
import { systemClock as clock } from '../../../../../src/shared/base/clock.ts';
import { compileGlob } from '../../../../../src/shared/base/pattern.ts';
import { podScope } from '../../../../../src/shared/kube/follow-pods.ts';
import { decodePod } from '../../../../../src/shared/kube/pod-facts.ts';
import { ANNOTATION } from '../../../../../src/shared/wire/annotations.ts';
import { inShort } from '../../../../support/doctor/findings.ts';
import { asPod } from '../../../../support/kube/pod-json.ts';
import { aPod, type PodBuilder } from '../../../../support/kube/pods.ts';
import { messageFor } from '../../../../support/messages.ts';

const OPTIONS = {
  authorization: [],
  namespaceRoles: { mount: 'pods', namespaces: [compileGlob('shop')], ownNamespace: 'vault' },
  allowLoopback: false,
};
const POD = aPod({ namespace: 'shop' }).annotated('web').withIp('10.0.0.1').withInitRunning();

const factsOf = (pod: PodBuilder) => decodePod(pod.build()) ?? assert.fail();

function findings(pod: PodBuilder, selected = true): string {
  const found = { pod: factsOf(pod), json: asPod(pod.build()), selected };
  const scope = podScope({ kind: 'one', name: 'shop' });
  return checkSteps(found, scope, OPTIONS, 0).map(inShort).join('\n');
}

test('a namespace role passes without a rule, unless it belongs to another namespace', () => {
  const own = findings(POD.withNamespaceRole());
  assert.match(own, /requests the namespace role shop /);
  assert.doesNotMatch(own, /^(failed|warning)/m);
  const foreign = findings(POD.withNamespaceRole('office'));
  assert.match(foreign, /^failed pod.authorization: the role "office" does not belong/m);
});

for (const [managedBy, remedy] of [
  ['script', messageFor('VaultSecretFailed', 'namespace-not-allowed', 'apply -f access.yaml')],
  [
    'terraform',
    messageFor(
      'VaultSecretFailed',
      'namespace-not-allowed',
      'setup -f access.yaml --output terraform',
    ),
  ],
] as const) {
  test(`the remedy for a namespace that is not listed suits managedBy: ${managedBy}`, async () => {
    const pod = factsOf(
      aPod({ namespace: 'blog' })
        .annotated('web')
        .withIp('10.0.0.1')
        .withInitRunning()
        .withNamespaceRole(),
    );
    const eligibility = { ...OPTIONS, setup: { managedBy } };
    const steps = checkSteps(
      { pod, json: {}, selected: true },
      podScope({ kind: 'one', name: 'blog' }),
      eligibility,
      0,
    );
    assert.match(steps.map(inShort).join('\n'), remedy);
    const policy = { stateFor: async () => 'serves' as const, injectionFor: async () => undefined };
    const waiting = new WaitingPods({ eligibility, clock });
    waiting.add(pod);
    const all = await waiting.findings(policy);
    assert.match(all.map(inShort).join('\n'), remedy);
  });
}

test('a namespace role is not looked for among the named AppRoles', () => {
  const waiting = new WaitingPods({ eligibility: OPTIONS, clock });
  for (const pod of [POD, POD.withNamespaceRole()]) waiting.add(factsOf(pod));
  assert.deepEqual(waiting.roles(), ['web']);
});

test('a pod with vault-role needs neither a rule nor a controller that watches it', () => {
  const found = findings(POD.withVaultRole('web'), false);
  assert.match(found, /^ok pod.annotations: .* logs in by itself, with the role web$/m);
  assert.match(found, /^warning pod.watched/m);
  assert.doesNotMatch(found, /^failed/m);
});

test('a copy that has our init container but no annotations is pointed to --keep-annotations', () => {
  const copy = POD.withNamespaceRole().withAnnotation(ANNOTATION.initContainer, undefined);
  assert.match(findings(copy), /^failed pod.annotations: .* → .* --keep-annotations/m);
});

test('a pod without any annotation is told which ones ask for secrets, and where they belong', () => {
  assert.match(findings(aPod({ namespace: 'shop' })), /→ add \S+vault-env or .* pod template/);
});

test('each warning of the admission policy is a finding', () => {
  const noted = POD.withAnnotation(ANNOTATION.warnings, 'vault_env is unknown\n\u001b[2Jsecond');
  assert.match(
    findings(noted),
    /^warning pod.warnings: .* says: vault_env is unknown →.*\n.*second/m,
  );
  assert.ok(!findings(noted).includes('\u001b'));
});
