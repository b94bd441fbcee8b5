import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Fields } from '../../../../src/shared/base/json.ts';
import { ANNOTATION } from '../../../../src/shared/wire/annotations.ts';
import { webWith } from '../../../support/check.ts';
import { reportOn } from '../../../support/check-report.ts';

const env = 'A = ./db#a';
const ROLLOUT = { env, 'on-change': 'rollout' };
const PROBE = { tcpSocket: { port: 8080 } };
const PROBED = webWith(ROLLOUT, { readinessProbe: PROBE });
const NO_NOTE = /^$/;

/** Returns the notes. They must not fail `--strict`. */
function notesOn(workload: Fields): string {
  const objects = [{ apiVersion: 'apps/v1', ...workload }];
  const rendering = { values: {}, objects, lookups: undefined, deadValues: [], failure: undefined };
  const { text, isServed } = reportOn(rendering, { namespace: 'shop', strict: true });
  assert.ok(isServed, text);
  assert.match(text, /: no errors found\n/);
  return text.match(/note: a wrong value.*/g)?.join('\n') ?? '';
}

const unavailable = (maxUnavailable: unknown): Fields => ({ rollingUpdate: { maxUnavailable } });

for (const [kind, spec, expected] of [
  ['Deployment', {}, NO_NOTE],
  ['Deployment', { strategy: null, replicas: null }, NO_NOTE],
  ['Deployment', { strategy: unavailable(1) }, /stop every pod.*maxUnavailable: 0/],
  ['Deployment', { strategy: { rollingUpdate: { maxSurge: 0 } } }, /maxSurge: 1/],
  ['Deployment', { strategy: unavailable(1), replicas: 2 }, NO_NOTE],
  ['Deployment', { strategy: unavailable('100%'), replicas: 9 }, /stop every pod/],
  ['Deployment', { strategy: unavailable(1), replicas: '$REPLICAS' }, NO_NOTE],
  ['Deployment', { strategy: { type: 'Recreate' } }, NO_NOTE],
  ['StatefulSet', {}, /stop the only pod/],
  ['StatefulSet', { replicas: 0 }, NO_NOTE],
  ['StatefulSet', { replicas: 2 }, NO_NOTE],
  ['StatefulSet', { replicas: 2, updateStrategy: unavailable(2) }, /set maxUnavailable: 1/],
  ['DaemonSet', {}, NO_NOTE],
  ['DaemonSet', { updateStrategy: unavailable('100%') }, /set maxUnavailable: 1/],
] as const) {
  test(`a ${kind} with ${JSON.stringify(spec)} gets the note ${expected}`, () => {
    assert.match(notesOn({ ...PROBED, kind, spec: { ...PROBED.spec, ...spec } }), expected);
  });
}

test('an Argo Rollout gets the note, and another project’s StatefulSet does not', () => {
  const spec = { ...PROBED.spec, strategy: { canary: { maxUnavailable: 1 } } };
  const rollout = { ...PROBED, apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout', spec };
  assert.match(notesOn(rollout), /stop every pod/);
  assert.equal(notesOn({ ...PROBED, apiVersion: 'example.com/v1', kind: 'StatefulSet' }), '');
});

test('a rollout needs a probe, also for a real Secret', () => {
  assert.match(notesOn(webWith(ROLLOUT)), /readiness probe/);
  assert.equal(notesOn(webWith(ROLLOUT, { startupProbe: PROBE })), '');
  const envFrom = [{ secretRef: { name: 'db' } }];
  assert.match(notesOn(webWith({ 'on-change': 'rollout' }, { envFrom })), /readiness probe/);
});

test('a restart reaches every pod in spite of a probe', () => {
  const web = webWith({ env, 'on-change': 'restart' }, { readinessProbe: PROBE });
  assert.match(notesOn(web), /use rollout/);
});

test('a workload that is never rolled out gets no note', () => {
  assert.equal(notesOn(webWith({ env })), '');
  for (const value of ['true', true]) {
    const metadata = { name: 'web', annotations: { [ANNOTATION.keepPods]: value } };
    assert.equal(notesOn({ ...webWith(ROLLOUT), metadata }), '');
  }
});
