import assert from 'node:assert/strict';
import { test } from 'node:test';
import { statusFindings } from '../../../../../src/cli/doctor/status/status-findings.ts';
import { groupPods } from '../../../../../src/controller/status/collect/groups.ts';
import { headline } from '../../../../../src/controller/status/headline.ts';
import { type Status, unreachable } from '../../../../../src/controller/status/status.ts';
import type { Problem } from '../../../../../src/shared/wire/problems/problem.ts';
import { inShort } from '../../../../support/doctor/findings.ts';

const TIME = '2026-01-01T00:00:00.000Z';
const LEADER = { pod: 'kv-0', unreachable: null, checks: [], credentials: [] };
const SURVEY = { checked: TIME, gap: null };
const WORDS = { message: 'it is wrong', remedy: 'fix it' };
const HEALTHY: Status = {
  time: TIME,
  source: 'kv-0',
  leader: { pod: 'kv-0', since: TIME, previous: null },
  controllers: [LEADER],
  waiting: groupPods([]),
  expiring: { ...groupPods([]), ...SURVEY },
  stale: groupPods([]),
  writers: { count: 0, healthy: 0, missing: 0, deployments: [], gap: null },
  oldestChecks: [],
  deliveries: [],
  lateDeliveries: [],
  failures: [],
};

function subject(name: string) {
  return { namespace: 'shop', name, role: 'shop' };
}

function groups(...changes: Partial<Problem>[]) {
  const usual = { ...WORDS, reason: 'some', subject: subject('web'), since: 0, topic: '' };
  return groupPods(changes.map((one) => ({ ...usual, severity: 'problem', owner: 'app', ...one })));
}

function writers(state: 'missing' | 'failing'): Status['writers'] {
  const problem = { ...WORDS, reason: 'some', entries: [], commands: [] };
  const writer = { ...subject('deployment/writer'), release: 'r', state, since: null };
  const missing = Number(state === 'missing');
  return { ...HEALTHY.writers, missing, deployments: [{ ...writer, problems: [problem] }] };
}

const PLATFORM = { owner: 'platform' } as const;
const manyApps = Array.from({ length: 20 }, (_, index) => ({ topic: `app ${index}` }));

/** These say who has answered and what has happened, and not that something is wrong now. */
type Informative =
  'time' | 'source' | 'rotations' | 'otherPods' | 'deliveries' | 'lateDeliveries' | 'failures';

/** A new section of the status doesn't compile until it has a case here. */
const CASES: { [Section in Exclude<keyof Status, Informative>]: [Status[Section], RegExp][] } = {
  leader: [[null, /^failed status no-leader/]],
  controllers: [
    [[LEADER, unreachable('kv-1', 'refused')], /^warning status .*kv-1/],
    [[{ ...LEADER, checks: [{ name: 'pods', problem: 'behind' }] }], /^failed status .*behind/],
    [[{ ...LEADER, unfit: { ...WORDS, reason: 'vault' } }], /^failed status vault-outage/],
    [
      [{ ...LEADER, credentials: [{ name: 'Vault token', expires: TIME, expiresSoon: true }] }],
      /^warning status .*Vault token/,
    ],
  ],
  waiting: [
    [groups({}), /^warning pods\.waiting shop\/web: it is wrong → fix it$/],
    [groups(PLATFORM), /^failed pods\.waiting shop\/web: /],
    [groups({}, { subject: subject('db') }), /^warning pods\.waiting shop\/web: .*also shop\/db/],
    [groups(...manyApps, { ...PLATFORM, since: 1 }), /^failed pods\.waiting /m],
  ],
  failed: [[groups({ severity: 'warning', ...PLATFORM }), /^warning pods\.failed shop\/web: /]],
  expiring: [
    [{ ...groups({ severity: 'warning', ...PLATFORM }), ...SURVEY }, /^warning pods\.secrets /],
    [{ ...groups(PLATFORM), ...SURVEY }, /^failed pods\.secrets /],
  ],
  stale: [
    [groups({ reason: 'variable-expired' }), /^warning pods\.variables shop\/web: /],
    [groups({ severity: 'warning' }), /^warning pods\.secrets /],
    [groups(PLATFORM), /^failed pods\.secrets /],
  ],
  writers: [
    [writers('missing'), /^warning writers shop\/deployment\/writer: it is wrong/],
    [writers('failing'), /^warning writers shop\/deployment\/writer: it is wrong/],
  ],
  rollouts: [
    [{ ...groups({}), waitingForTurn: 0 }, /^warning rollouts\.workloads /],
    [{ ...groups(PLATFORM), waitingForTurn: 0 }, /^failed rollouts\.workloads /],
  ],
  revisions: [[{ count: 1, healthy: 0, failing: 1, workloads: [] }, /^warning status revision/]],
  oldestChecks: [
    [[{ kind: 'sidecars', time: TIME, isOverdue: true, remedy: 'wait' }], /^warning status checks/],
  ],
};

function report(status: Status): string {
  return statusFindings(status).map(inShort).join('\n');
}

for (const [section, cases] of Object.entries(CASES)) {
  test(`the doctor reports what status reports in its section "${section}", and fails only for the platform`, () => {
    for (const [value, expected] of cases) {
      const status = { ...HEALTHY, [section]: value };
      assert.match(headline(status, false).severity, /problem|warning/);
      assert.match(report(status), expected);
    }
  });
}

test('the doctor is clean while pods are only starting, but warns of a variable that will expire', () => {
  const notice = { severity: 'notice' } as const;
  const starting = { ...HEALTHY, waiting: groups(notice), stale: groups(notice) };
  assert.equal(report(starting), 'ok status: the leader kv-0 reports no problem');
  const stale = groups({ ...notice, reason: 'variable-expires' });
  assert.match(report({ ...HEALTHY, stale }), /^warning pods\.variables shop\/web: /);
});
