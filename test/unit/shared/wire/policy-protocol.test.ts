/**
 * One of our programs or policies writes these words, and another one, perhaps of another version, decides by them.
 * If a test here fails after a rewording, put the words back: released programs look for them too.
 */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse, parseAllDocuments } from 'yaml';
import { COMMAND_MARK } from '../../../../src/cli/common/access/marks.ts';
import { evaluatePolicy } from '../../../../src/cli/common/admission/policy.ts';
import { formatVersionsAnnotation } from '../../../../src/controller/workloads/versions-annotation.ts';
import type { Fields } from '../../../../src/shared/base/json.ts';
import { refusalError } from '../../../../src/shared/kube/api/kube-error.ts';
import { isDeniedByGuard } from '../../../../src/shared/kube/guard.ts';
import { decodePod } from '../../../../src/shared/kube/pod-facts.ts';
import { ANNOTATION } from '../../../../src/shared/wire/annotations.ts';
import { PROBE_ANSWER } from '../../../../src/shared/wire/policy-protocol.ts';
import { PROBE_WARNING_PREFIX } from '../../../../src/shared/wire/secret-problem.ts';
import { CHART } from '../../../support/chart/helm.ts';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { asPod } from '../../../support/kube/pod-json.ts';

/** The variables of one of the chart's policies for this object. */
function evaluated(file: string, object: KubeObject): Fields {
  const { spec } = parse(readFileSync(join(CHART, 'files/injection', file), 'utf8'));
  const variables = Object.fromEntries(
    spec.variables.map(({ name, expression }: KubeObject) => [name, expression]),
  );
  const app = { object, pod: object, title: 'it', namespace: 'shop', hasAgentLabel: false };
  return evaluatePolicy({ watched: 'true', variables }, app);
}

function podWith(annotations: Fields): KubeObject {
  return {
    kind: 'Pod',
    metadata: { uid: 'u', namespace: 'shop', name: 'web', annotations },
    spec: { containers: [{ name: 'app', envFrom: [{ secretRef: { name: 'from-vault.db' } }] }] },
  };
}

const warningsKeptOf = (noted: string) =>
  decodePod(asPod(podWith({ [ANNOTATION.warnings]: noted })))?.warnings?.text;

test("the policy's warning about an unserved Secret is left to the controller, and its other warnings stay", () => {
  const misspelt = podWith({ 'pod.boostport.com/vault-aprole': 'web' });
  const noted = String(evaluated('event-warnings/policy.yaml', misspelt)['text']);
  const [aboutSpelling, aboutSecret = ''] = noted.split('\n');
  assert.match(aboutSecret, /from-vault\.db/);
  assert.equal(warningsKeptOf(noted), aboutSpelling);
});

test('the warning of a released policy is left out too, but only for the Secret that the controller reports', () => {
  const about = (secret: string) => `the Secret ${secret} is not served from Vault: for a reason`;
  assert.equal(warningsKeptOf(about('from-vault.db')), undefined);
  assert.equal(warningsKeptOf(about('from-vault.db2')), about('from-vault.db2'));
});

test("the policy's answers to a probe are understood", () => {
  const answerFor = (annotations: Fields) => {
    const event = { kind: 'Event', metadata: { name: 'kubernetes-vault-probe', annotations } };
    const [change] = evaluated('policy.yaml', event)['patch'] as [{ '/message': string }];
    return change['/message'];
  };
  assert.equal(answerFor({ [ANNOTATION.approle]: '' }), PROBE_ANSWER.served);
  assert.equal(answerFor({ [ANNOTATION.role]: '' }), PROBE_ANSWER.notServed);
});

test("each denial by a guard of the controllers is recognized as the guard's", async () => {
  const messages: string[] = globSync(join(CHART, 'files/*/guard.yaml'))
    .filter((file) => !file.includes('/files/real-secrets/'))
    .flatMap((file) => parseAllDocuments(readFileSync(file, 'utf8')))
    .flatMap((document) => document.toJS().spec.validations ?? [])
    .map(({ message }) => message);
  assert.ok(messages.length > 0);
  for (const message of messages) {
    const denied = Promise.reject(refusalError('patch', { code: 422, status: { message } }));
    assert.equal(await isDeniedByGuard(denied), true);
  }
});

test('the marks that are stored in workloads, Events and Vault keep their released words', () => {
  assert.equal(formatVersionsAnnotation([], false), 'some pods were not ready before');
  assert.equal(PROBE_WARNING_PREFIX, 'kubernetes-vault: ');
  assert.equal(COMMAND_MARK, '# Set up with: ');
});
