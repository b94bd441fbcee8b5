/** A problem that lasts must alert without a gap, whatever happens to its labels or to the controllers' version. */
import { test } from 'node:test';
import { promtool } from '../../support/real/prometheus.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { monitoringFile } from '../../support/telemetry/monitoring-files.ts';

/** There are two samples a minute, so the change comes after 20 minutes. */
const [BEFORE, AFTER, ALWAYS] = ['1x39 stale', '_x40 1x60', '1x100'];
const WEB = 'app_namespace="shop",workload="deployment/web"';

/** Each check is a minute, the further labels of an alert, and whether such an alert fires then. */
type Check = readonly [minute: number, labels: string, fires: boolean];

function throughout(labels: string): Check[] {
  return Array.from({ length: 60 }, (_, step) => [18 + step / 2, labels, true]);
}

async function verify(
  alert: string,
  series: Readonly<Record<string, string>>,
  checks: readonly Check[],
): Promise<void> {
  const group = {
    interval: '30s',
    input_series: Object.entries(series).map(([name, values]) => ({
      series: `kubernetesvault_${name}`,
      values,
    })),
    promql_expr_test: checks.map(([minute, labels, fires]) => ({
      expr: `max(ALERTS{alertname="KubernetesVault${alert}",alertstate="firing",${labels}})`,
      eval_time: `${minute * 60}s`,
      exp_samples: fires ? [{ labels: '{}', value: 1 }] : [],
    })),
  };
  const text = JSON.stringify({
    rule_files: [monitoringFile('alerts.yaml')],
    evaluation_interval: '30s',
    tests: [group],
  });
  const folder = new ScratchFolder('continuity');
  await promtool('test', 'rules', folder.write('test.yaml', text)).finally(() => folder.remove());
}

for (const [alert, metric, labels, before = 'reason="a"', after = 'reason="b"'] of [
  ['PodsStuck', 'pods_stuck', 'app_namespace="shop",fixed_by="app"'],
  ['AppSecretsStale', 'app_stale_secrets', 'app_namespace="shop"'],
  ['PodTokensAtRisk', 'pod_tokens_at_risk', ''],
  ['SecretsBroken', 'pods_with_stale_secrets', 'impact="broken"'],
  ['SecretsAtRisk', 'pods_with_stale_secrets', 'impact="at-risk"'],
  [
    'SecretsExpiring',
    'pods_not_replaced',
    WEB,
    'secret="expiring",reason="a"',
    'secret="expired",reason="b"',
  ],
  ['WorkloadsOutdated', 'rollout_workloads', '', 'state="stuck"', 'state="outdated"'],
  ['AppWorkloadsOutdated', 'app_outdated_workloads', 'app_namespace="shop"'],
] as const) {
  test(`${alert} fires until its successor with another cause does, and resolves on time without one`, () =>
    verify(
      alert,
      {
        [`${metric}{cluster="changes",${before},${labels}}`]: BEFORE,
        [`${metric}{cluster="changes",${after},${labels}}`]: AFTER,
        [`${metric}{cluster="ends",${before},${labels}}`]: BEFORE,
      },
      [
        ...throughout('cluster="changes"'),
        [21, after, false],
        [37, before, false],
        [alert.endsWith('Outdated') ? 23 : 21, 'cluster="ends"', false],
      ],
    ));
}

test('SecretsExpiring stays the same alert when its subject changes', () =>
  verify(
    'SecretsExpiring',
    {
      [`pods_not_replaced{${WEB},reason="not-ready",subject="web-1"}`]: BEFORE,
      [`pods_not_replaced{${WEB},reason="not-ready",subject="web-2"}`]: AFTER,
    },
    throughout('subject=""'),
  ));

test('SecretsExpiring fires with controllers of 1.0.0-rc.4, through their upgrade, and then only once', () =>
  verify(
    'SecretsExpiring',
    {
      'pods_expiring_unreplaced{cluster="old",instance="a"}': ALWAYS,
      'pods_expiring_unreplaced{cluster="upgraded",instance="a"}': BEFORE,
      'pods_expiring_unreplaced{cluster="upgraded",instance="b"}': AFTER,
      [`pods_not_replaced{cluster="upgraded",instance="b",${WEB},reason="budget"}`]: AFTER,
    },
    [
      ...throughout('cluster="old"'),
      ...throughout('cluster="upgraded"'),
      [24, 'cluster="upgraded",workload=""', false],
    ],
  ));
