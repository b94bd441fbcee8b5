/** Takes each cause of test/messages.md through `status`, the metrics, the dashboard and the alerts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type {
  DeliveryReport,
  WaitingPod,
} from '../../../src/controller/delivery/reporters/delivery-report.ts';
import {
  measureWaiting,
  metricsReporter,
} from '../../../src/controller/delivery/reporters/metrics-reporter.ts';
import type { Findings } from '../../../src/controller/freshness/checker.ts';
import { registerFreshnessMetrics } from '../../../src/controller/freshness/metrics.ts';
import { groupPods } from '../../../src/controller/status/collect/groups.ts';
import { listRunning } from '../../../src/controller/status/collect/running.ts';
import { listWriterStatuses } from '../../../src/controller/status/collect/writers.ts';
import { registerRolloutMetrics } from '../../../src/controller/workloads/report/metrics.ts';
import { problemsOf } from '../../../src/controller/workloads/report/problems.ts';
import { createMetrics, type Metrics } from '../../../src/shared/telemetry/metrics/metrics.ts';
import type { Message } from '../../../tools/messages/section.ts';
import { SECTIONS } from '../../../tools/messages/sections.ts';
import { aPod } from '../../support/delivery/pods.ts';
import { leading } from '../../support/delivery/rig.ts';
import { listWaiting } from '../../support/delivery/waiting.ts';
import { promtool } from '../../support/real/prometheus.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { dashboardExpressions, monitoringFile } from '../../support/telemetry/monitoring-files.ts';
import { readSamples } from '../../support/telemetry/read-metrics.ts';

type Samples = ReturnType<typeof readSamples>;
type Labels = Readonly<Record<string, string>>;

const MESSAGES = SECTIONS.flatMap(({ messages }) => messages);

/** The messages that leave nothing to compare, as patterns of `SECTION: SAMPLE`, each with the reason. */
const EXCUSED: readonly (readonly [RegExp, string])[] = [
  [/: shared writer$/, "the same problems are compared for the writer's pod"],
  [/^A pod starts: (delivered|after a wait)|: recovered$/, 'nothing is wrong'],
  [/^A rollout takes its course:/, 'nothing is wrong'],
  [/^A pod starts: (manifest-warning|old-kubelet)$/, 'it is advice, and no state of the pod'],
  [/^A pod starts: unreadable-variables$/, 'the delivery is over, and the kubelet reports the pod'],
  [
    /^A pod heals: (replaced|obsolete|corrected|expiring|revoked|no-replacement)$/,
    'the pod is gone',
  ],
  [/^The kubelet repeats/, 'the causes are those of the section before it'],
  [/^A leader steps down:/, 'another controller takes over, so only repeated changes alert'],
];

const NO_FINDINGS: Findings = { podsWithProblems: [], unchecked: 0, notYetPolled: 0, checkedAt: 0 };

const { clock } = await leading([]);
const sinceMs = clock.now() - 180_000;

/** The states in which a pod can be after this report. */
function podsAfter(report: DeliveryReport): WaitingPod[] {
  if (!('pod' in report)) return [];
  const running = { sinceMs, facts: { ...aPod().facts(), ...report.pod } };
  const facts = { ...aPod().ended(1).facts(), ...report.pod };
  const crashed = {
    kind: 'ineligible',
    reason: 'init-container-not-running',
    detail: '',
    sinceMs,
    facts,
  } as const;
  switch (report.kind) {
    case 'waiting':
      return [
        {
          ...running,
          kind: 'waiting',
          reason: report.symptom.reason,
          problem: report.symptom,
        },
      ];
    case 'ineligible':
      return [{ ...running, ...report, ...(report.cause && { lacksContainer: true }) }];
    case 'not-finished':
      return [crashed];
    case 'init-waiting': {
      const waitFailure = report.failure;
      const asked = { ...crashed, ...running, reason: 'own-login', waitFailure } as const;
      if (waitFailure === undefined || waitFailure.reason === 'silent') return [asked];
      const failure = { ...waitFailure, containerId: 'c' };
      return [asked, { ...crashed, facts: { ...facts, failure } }];
    }
    default:
      return [];
  }
}

async function scraped(register: (metrics: Metrics) => void): Promise<Samples> {
  const usage = { residentBytes: () => 1, cpuSeconds: () => 1, openFiles: () => 1, startedAt: 1 };
  const metrics = createMetrics({ version: '1', runtime: 'v24' }, usage);
  register(metrics);
  return readSamples(await metrics.expose()).filter(
    ({ name, value }) =>
      value > 0 && /_(pods|oldest|app|rollout|writers|interceptions|secret)_/.test(name),
  );
}

async function observe(sample: string, pod: WaitingPod, isRefused: boolean) {
  const controller = { waitingPods: () => [pod], confirmLead: () => true };
  const samples = await scraped((metrics) =>
    measureWaiting(metrics, controller, clock, () => true),
  );
  const [status] = groupPods(listWaiting([pod], clock)).groups;
  assert.equal(status?.severity, 'problem', sample);
  const fixedBy = samples.find(({ name }) => name.endsWith('_stuck'))?.labels['fixed_by'] ?? '';
  return { sample, status, samples, fixedBy, isRefused };
}

const observed = await Promise.all(
  MESSAGES.flatMap(({ sample, report }) =>
    report
      ? podsAfter(report).map((pod) => observe(sample, pod, report.kind === 'ineligible'))
      : [],
  ),
);
/** Each case is a cluster of its own, so that one run of promtool tests them all. */
const cases = observed.map((one, at) => ({ ...one, cluster: `${at} ${one.sample}` }));

function braces(labels: Labels): string {
  const pairs = Object.entries(labels).filter(([, value]) => value !== '');
  return `{${pairs.map(([key, value]) => `${key}="${value}"`).join()}}`;
}

function firing(alert: string, by: string, expected: readonly Labels[], after = '6m'): object {
  return {
    expr: `count by (${by}) (ALERTS{alertname=~"KubernetesVault${alert}",alertstate="firing"})`,
    eval_time: after,
    exp_samples: expected.map((labels) => ({ labels: braces(labels), value: 1 })),
  };
}

function showing(panel: string, value: number): object {
  const { expr = '0' } = dashboardExpressions().find(({ name }) => name === panel) ?? {};
  return { expr: `sum(${expr})`, eval_time: '6m', exp_samples: [{ labels: '{}', value }] };
}

async function evaluate(
  clusters: readonly { cluster: string; samples: Samples }[],
  queries: readonly object[],
): Promise<void> {
  const series = clusters.flatMap(({ cluster, samples }) =>
    samples.map(({ name, labels, value }) => ({
      series: name + braces({ ...labels, cluster, namespace: 'kubernetes-vault' }),
      values: name.endsWith('_total') ? `0+${value}x32` : `${value}x32`,
    })),
  );
  const tests = [{ interval: '30s', input_series: series, promql_expr_test: queries }];
  const folder = new ScratchFolder('agreement');
  const text = JSON.stringify({ rule_files: [monitoringFile('alerts.yaml')], tests });
  await promtool('test', 'rules', folder.write('test.yaml', text)).finally(() => folder.remove());
}

test('the dashboard counts every pod that status lists as a problem, and an alert fires for it', async () => {
  assert.ok(cases.length > 150);
  const stuck = cases.filter(({ status }) => !status.lacksContainer);
  const lacking = cases.filter(({ status }) => status.lacksContainer);
  const waiting = cases.filter(({ isRefused }) => !isRefused);
  const routed = stuck.map(({ cluster, status, fixedBy }) => ({
    cluster,
    reason: status.reason,
    namespace: fixedBy === 'app' ? 'shop' : '',
  }));
  const queries = [
    showing('Pods stuck', stuck.length),
    showing('Pods waiting', waiting.length),
    firing('PodsStuck', 'cluster, reason, namespace', routed),
    firing(
      'PodsWaiting',
      'cluster, namespace',
      waiting.map(({ cluster }) => ({ cluster })),
    ),
    firing(
      'PodsWithoutSecrets',
      'cluster',
      lacking.map(({ cluster }) => ({ cluster })),
    ),
  ];
  await evaluate(cases, queries);
});

/** The failed request that has led to this delay, if there was one. */
function failureBefore(report: DeliveryReport | undefined): DeliveryReport[] {
  if (report?.kind !== 'waiting') return [];
  const { pod, role, symptom } = report;
  const mint = { kind: 'mint-failed', pod, role, detail: '' } as const;
  if (symptom.reason === 'vault-unavailable') return [mint];
  if ('role' in symptom) return [{ ...mint, problem: symptom }];
  const wasPushed = 'text' in symptom || symptom.reason === 'no-answer';
  return wasPushed ? [{ kind: 'push-failed', pod, role, symptom }] : [];
}

test('whatever counts as a failed mint or push raises that alert, except for an outage', async () => {
  const failing = await Promise.all(
    MESSAGES.flatMap(({ sample, report }, at) =>
      failureBefore(report).map(async (failure) => {
        const waitingPods = () => podsAfter(report ?? assert.fail());
        const samples = await scraped((metrics) => {
          metricsReporter(metrics.delivery, clock)(failure);
          measureWaiting(metrics, { waitingPods, confirmLead: () => true }, clock, () => true);
        });
        return { cluster: `${at} ${sample}`, samples };
      }),
    ),
  );
  const counted = (end: string) =>
    failing
      .filter(({ samples }) => samples.some(({ name }) => name.endsWith(end)))
      .filter(({ samples }) =>
        samples.every(({ labels }) => labels['reason'] !== 'vault-unavailable'),
      )
      .map(({ cluster }) => ({ cluster }));
  const [mints, pushes] = [counted('requests_failures_total'), counted('push_failures_total')];
  assert.ok(mints.length > 3 && pushes.length > 3);
  await evaluate(failing, [
    firing('MintsFailing', 'cluster', mints),
    firing('PushesFailing', 'cluster', pushes),
  ]);
});

test("an app's mistake goes to its team, and an outage does not", () => {
  const teamsOf = (pattern: RegExp) => [
    ...new Set(cases.filter(({ sample }) => pattern.test(sample)).map(({ fixedBy }) => fixedBy)),
  ];
  assert.deepEqual(teamsOf(/^(secret-|missing-|value-|bad-port|login-refused, with vault-role)/), [
    'app',
  ]);
  assert.deepEqual(
    teamsOf(
      /^(vault-un|no-answer|not-listening|mount-missing|engine-error|engine-timeout|rate-limit|lease-quota|no-controller)/,
    ),
    ['platform'],
  );
});

test("an alert fires for a running pod unless status shows only a notice, and names the namespace of an app's mistake", async () => {
  const problems = MESSAGES.flatMap(({ problem }) => problem ?? []);
  const pod = {
    kind: 'no-sidecar',
    uid: 'u',
    namespace: 'shop',
    name: 'web',
    role: 'shop',
    token: { ttlSeconds: 0 },
    deliveredAt: 0,
    appRenewsToken: false,
  } as const;
  const running = await Promise.all(
    problems.map(async (problem, at) => {
      const findings: Findings = {
        ...NO_FINDINGS,
        podsWithProblems: [{ pod, problems: [problem] }],
      };
      const monitor = { findings: () => findings, writers: () => undefined };
      const samples = await scraped((metrics) => registerFreshnessMetrics(metrics, () => monitor));
      const { expiring, stale } = listRunning(findings, true);
      const [listed] = [...expiring, ...stale];
      assert.ok(listed);
      return { cluster: String(at), samples, ...listed };
    }),
  );
  const alarming = running.filter(({ severity }) => severity !== 'notice');
  assert.ok(alarming.length > 20);
  await evaluate(running, [
    showing('Pods with stale secrets, by reason', running.length),
    firing(
      'Secrets(Broken|AtRisk)',
      'cluster, reason',
      alarming.map(({ cluster, reason }) => ({ cluster, reason })),
    ),
  ]);
  await evaluate(
    running.filter(({ reason }) => ['missing', 'vault-unavailable'].includes(reason)),
    [
      firing('AppSecretsStale', 'reason, namespace, fixed_by', [
        { reason: 'missing', namespace: 'shop', fixed_by: 'app' },
      ]),
    ],
  );
});

test('a rollout that status lists as a problem alerts, with the namespace if its team can fix it', async () => {
  const workloads = await Promise.all(
    MESSAGES.flatMap(({ workload }) => workload ?? []).map(async (workload, at) => ({
      cluster: String(at),
      samples: await scraped((metrics) =>
        registerRolloutMetrics(metrics, () => ({
          workloads: () => [workload],
          workloadsWithOutage: () => [],
        })),
      ),
      ...(problemsOf(workload)[0] ?? assert.fail()),
    })),
  );
  const problems = workloads.filter(({ severity }) => severity === 'problem');
  const ofApps = problems.filter(
    ({ reason }) =>
      !/^(refused|unguarded|halted|no-init-image|no-login|no-permission|no-policy|other-address|read-again|pod-not-running)$/.test(
        reason,
      ),
  );
  assert.ok(ofApps.length > 20);
  await evaluate(workloads, [
    showing('Workloads with rollouts, by state', workloads.length),
    firing(
      'WorkloadsOutdated',
      'cluster',
      problems.map(({ cluster }) => ({ cluster })),
      '16m',
    ),
    firing(
      'AppWorkloadsOutdated',
      'cluster, reason, namespace, fixed_by',
      ofApps.map(({ cluster, reason }) => ({
        cluster,
        reason,
        namespace: 'shop',
        fixed_by: 'app',
      })),
      '16m',
    ),
  ]);
});

test('a writer that status lists as missing is on the dashboard, and alerts', async () => {
  const missing = await Promise.all(
    MESSAGES.flatMap(({ writer }) => writer ?? []).map(async (writer, at) => {
      const found = { writers: [writer], skipped: 0, failure: undefined };
      const monitor = { findings: () => NO_FINDINGS, writers: () => found };
      const samples = await scraped((metrics) => registerFreshnessMetrics(metrics, () => monitor));
      const [listed] = listWriterStatuses(found, () => true, true).deployments;
      assert.equal(listed?.state, 'missing');
      return { cluster: String(at), samples, reason: listed.problems[0]?.reason ?? '' };
    }),
  );
  await evaluate(missing, [
    showing('Pods with stale secrets, by reason', missing.length),
    firing(
      'SecretsAtRisk',
      'cluster, reason',
      missing.map(({ cluster, reason }) => ({ cluster, reason })),
    ),
  ]);
});

test('an interception alerts only if it is suspected', async () => {
  const reports = MESSAGES.flatMap(({ report }) => (report?.kind === 'interception' ? report : []));
  const counted = await Promise.all(
    reports.map(async (report) => ({
      cluster: report.certainty,
      samples: await scraped(({ delivery }) => metricsReporter(delivery, clock)(report)),
    })),
  );
  await evaluate(counted, [firing('InterceptionSuspected', 'cluster', [{ cluster: 'suspected' }])]);
});

function isCompared({ report, problem, workload, writer }: Message): boolean {
  if (report) return report.kind === 'interception' || podsAfter(report).length > 0;
  return (problem ?? workload ?? writer) !== undefined;
}

test('every message is compared here, or excused with a reason', () => {
  const others = SECTIONS.flatMap(({ title, messages }) =>
    messages.filter((one) => !isCompared(one)).map(({ sample }) => `${title}: ${sample}`),
  );
  const unexcused = others.filter((one) => !EXCUSED.some(([pattern]) => pattern.test(one)));
  const unused = EXCUSED.filter(([pattern]) => !others.some((one) => pattern.test(one)));
  assert.deepEqual({ unexcused, unused }, { unexcused: [], unused: [] });
});
