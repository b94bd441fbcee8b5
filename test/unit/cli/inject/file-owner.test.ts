import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import {
  FILE_OWNERS,
  idsOf,
  keyWith,
  specWith,
  user,
} from '../../../support/inject/file-owners.ts';
import { inject, injected, policyWith } from '../../../support/inject/inject.ts';
import { ENV, ourPod, workload } from '../../../support/inject/pods.ts';

const roleIds = [{ approle: 'web', namespaces: '^shop$', roleId: 'id-of-web' }];
const policy = policyWith({ roleIds });
const APP_USER = specWith({ app: user(4100) });

async function outcomeOf(pod: KubeObject, by = policy) {
  const { stdout, stderr } = await inject(by, pod, { agentAnnotations: true });
  const warnings = stderr.match(/(?<=^warning: Pod shop\/web: ).*/gm) ?? [];
  // Only `inject` warns about the order of a mesh's containers, and these cases are shared with the API server's test.
  const aboutFiles = warnings.filter((one) => !one.startsWith("it already has the mesh's"));
  return { ids: idsOf(parse(stdout)), warnings: aboutFiles };
}

for (const [name, { pod, ids, warnings = [] }] of Object.entries(FILE_OWNERS)) {
  test(`who owns the files: ${name}`, async () => {
    assert.deepEqual(await outcomeOf(pod), { ids, warnings });
  });
}

test("the settings' mode counts for the token, for templates and for lines without a mode", async () => {
  for (const [annotations, env, ids] of [
    [{}, { CREDENTIALS_MODE: '0400' }, '4100:'],
    [{}, { CREDENTIALS_MODE: '256' }, '4100:'],
    [{}, { CREDENTIALS_MODE: '292' }, ':'],
    [{ templates: 'shop' }, { CREDENTIALS_MODE: '0440' }, '4100:'],
    [{ secrets: 'a = b/c' }, { CREDENTIALS_MODE: '0o600' }, '4100:'],
    [keyWith('0444'), { CREDENTIALS_MODE: '0400' }, ':'],
    [{ env: ENV }, { CREDENTIALS_MODE: '0400' }, ':'],
    [{ env: ENV }, { CREDENTIALS_MODE: '0400', WRITE_TOKEN: 'true' }, '4100:'],
  ] as const) {
    const outcome = await outcomeOf(ourPod(annotations, APP_USER), policyWith({ roleIds, env }));
    assert.deepEqual(outcome, { ids, warnings: [] }, JSON.stringify([annotations, env]));
  }
});

test('the user and group of the settings stay, with a warning', async () => {
  const fixed = policyWith({ roleIds, securityContext: user(7, 8) });
  const pod = ourPod(keyWith('0640'), specWith({ app: user(4100, 9) }));
  assert.deepEqual(await outcomeOf(pod, fixed), {
    ids: '7:8',
    warnings: [
      "the container app can't read key (mode 0640, user 7) as user 4100: set its runAsUser to 7, or set the pod's fsGroup",
    ],
  });
});

test("both of a Job's containers have the app's user, since one goes on from the other's state", async () => {
  const { spec } = await injected(policy, workload('Job', ourPod(keyWith('0600'), APP_USER)));
  const users = spec.template.spec.initContainers.map(
    (one: KubeObject) => one.securityContext.runAsUser,
  );
  assert.deepEqual(users, [4100, 4100]);
});

test("injecting again follows the app's user and the file's mode", async () => {
  const first = await injected(policy, ourPod(keyWith('0600'), APP_USER));
  assert.deepEqual(await injected(policy, first), first);
  first.spec.containers[0].securityContext.runAsUser = 4200;
  const second = await injected(policy, first);
  assert.equal(idsOf(second), '4200:');
  Object.assign(second.metadata.annotations, ourPod(keyWith('0444')).metadata.annotations);
  assert.equal(idsOf(await injected(policy, second)), ':');
});
