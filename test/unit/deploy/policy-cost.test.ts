/** The API server pays for each variable that a policy reads, so a pod must not reach those of features that it lacks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  applyPatch,
  evaluatePolicy,
  expressionsIn,
} from '../../../src/cli/common/admission/policy.ts';
import type { Fields } from '../../../src/shared/base/json.ts';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import { policyWith } from '../../support/inject/inject.ts';
import { ENV, LOGINS, podAskingFor } from '../../support/inject/pods.ts';

const UNUSED = {
  'private files': ['identities', 'readers', 'sharedGroups', 'lockedOutUsers', 'access', 'owner'],
  'virtual Secrets': ['secretVolumes', 'volumeReaders', 'namedOwners', 'referenceMounts'],
  restarts: ['restartedApps', 'probePatch'],
  templates: ['templateVolumes'],
  mistakes: ['formats', 'unusedDefinitions'],
};

/** The variable `result` of the first policy that defines it. Reading one of `unused` fails. */
function evaluated(result: string, pod: KubeObject, unused: readonly string[] = []): unknown {
  const policies: Record<string, string>[] = policyWith(LOGINS).items.map(({ spec }: KubeObject) =>
    expressionsIn(spec, 'variables'),
  );
  const failing = Object.fromEntries(unused.map((name) => [name, `{}.${name}`]));
  const variables = { ...policies.find((one) => result in one), ...failing };
  const app = { object: pod, pod, title: 'it', namespace: 'shop', hasAgentLabel: false };
  return Reflect.get(evaluatePolicy({ watched: 'true', variables }, app), result);
}

const pod = podAskingFor(
  { env: ENV },
  { volumes: [{ name: 'tls', secret: { secretName: 'tls' } }] },
);
const patch = evaluated('patch', pod) as Fields[];
const admitted = structuredClone(pod);
applyPatch(admitted, patch);

for (const [feature, unused] of Object.entries(UNUSED)) {
  test(`a pod with one variable doesn't pay for ${feature}`, () => {
    assert.deepEqual(evaluated('patch', pod, unused), patch);
    for (const one of [pod, admitted]) assert.equal(evaluated('text', one, unused), '');
  });
}
