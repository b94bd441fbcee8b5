import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renderStatus } from '../../../../src/cli/status/terminal.ts';
import {
  problemsWithoutSidecar,
  problemsWithSidecar,
  type SidecarAnswer,
} from '../../../../src/controller/freshness/problems.ts';
import { groupPods } from '../../../../src/controller/status/collect/groups.ts';
import { listRunning } from '../../../../src/controller/status/collect/running.ts';
import { runningGroups } from '../../../../src/controller/status/describe.ts';
import { headline } from '../../../../src/controller/status/headline.ts';
import type { Status } from '../../../../src/controller/status/status.ts';
import { advise, runnable } from '../../../../src/shared/base/advice.ts';
import { asHeadline } from '../../../../src/shared/base/explanation.ts';
import type { ProblemReason } from '../../../../src/shared/wire/problems/reported-by-pods.ts';
import { messageFor } from '../../../support/messages.ts';
import { aStatus, NOW } from '../../../support/status.ts';

const at = Date.parse(NOW);
const POD = { kind: 'sidecar', uid: 'u', namespace: 'shop', name: 'web-0', role: 'web' } as const;
const STATE = { target: undefined, isReady: true, restartCount: 0, appStartedAt: 0 };

/** The status of one pod whose sidecar names these problems. */
function statusWith(reasons: readonly ProblemReason[], more: Partial<SidecarAnswer> = {}): Status {
  const pod = { ...POD, ...STATE };
  const problems = reasons.map((reason) => ({
    reason,
    names: ['db.json'],
    time: at + (reason === 'variable-expires' ? 60_000 : -60_000),
  }));
  const podsWithProblems = [{ pod, problems: problemsWithSidecar(pod, { problems, at, ...more }) }];
  const { stale, expiring, survey } = listRunning(
    { podsWithProblems, unchecked: 0, notYetPolled: 0, checkedAt: at },
    true,
  );
  return aStatus('kv-0', 'kv-0', {
    stale: groupPods(stale),
    expiring: { ...groupPods(expiring), ...survey },
  });
}

for (const [reasons, more, expected] of [
  [['expired', 'revoked'], { secretMs: -1 }, 'problem 1 pod has a secret that no longer works'],
  [
    ['denied'],
    { secretMs: 1 },
    'problem 1 pod has a secret or token that has expired or soon will',
  ],
  [['denied', 'variable-outdated'], {}, 'warning Some pods have a secret that is not kept current'],
  [['variable-outdated'], {}, 'ok No pod is stuck'],
] as const) {
  test(`with ${reasons.join(' and ')}, the headline is: ${expected}`, () => {
    const { severity, message } = headline(statusWith(reasons, more), false);
    assert.equal(`${severity} ${message}`, expected);
  });
}

test('running pods are listed by severity, each with its remedy and its time', () => {
  const status = statusWith(['denied', 'variable-expires'], { secretMs: 30_000 });
  assert.match(
    renderStatus(status, { isFiltered: false, colours: false }),
    /Running pods\n✗ .*\n +→ .*\n.*, 30s left\n! .*\n +→ .*\n.*, for 1m\n… .*\n +→ .*\n.*, in 1m\n/,
  );
  const titles = runningGroups(status).groups.map(({ message }) => asHeadline(message));
  assert.equal(titles.length, 3);
  for (const [at, cause] of ['secret-renewal-failing', 'denied', 'variable-expires'].entries()) {
    assert.match(titles[at] ?? '', messageFor('VaultSecretStale', cause));
  }
});

test('pods that cannot be replaced share a group only if the same thing is in their way', () => {
  const podsWithProblems = ['a budget', 'a release', 'a budget'].map((obstacle, index) => {
    const name = `web-${index}`;
    const remedy = advise`fix ${obstacle}, or run: ${runnable(`kubectl delete pod ${name}`)}`;
    const replacement = {
      revokedPaths: ['database/creds/web'],
      noticedAt: at,
      remedy,
      obstacle: { workload: 'deployment/web', reason: obstacle, subject: '' },
    };
    const held = { deliveredAt: at };
    const pod = { ...POD, kind: 'no-sidecar', name, held, appRenewsToken: false } as const;
    const problems = problemsWithoutSidecar(pod, undefined, at, replacement);
    assert.ok(problems !== 'unknown');
    return { pod, problems };
  });
  const findings = { podsWithProblems, unchecked: 0, notYetPolled: 0, checkedAt: at };
  const { groups } = groupPods(listRunning(findings, true).stale);
  assert.deepEqual(
    groups.map(({ count }) => count),
    [2, 1],
  );
});

test('until a new leader has checked all workloads, the status says that it is incomplete', () => {
  const findings = { podsWithProblems: [], unchecked: 0, notYetPolled: 0, checkedAt: 0 };
  const gapOf = (hasChecked: boolean) => listRunning(findings, true, hasChecked).survey.gap;
  assert.match(String(gapOf(false)), /incomplete/);
  assert.equal(gapOf(true), null);
});
