import { APPS } from '../../../e2e/support/apps.ts';
import { eventually } from '../../../e2e/support/eventually.ts';
import { INJECTED } from '../../../e2e/support/injector.ts';
import { kubectlWith } from '../../../e2e/support/kubectl.ts';
import { ROLE_ID } from '../../../quick-start/up.ts';
import { renderedObjects } from '../../../test/support/chart/rendered-chart.ts';

/** The Injector's pods must not pay for policies that its users don't have. */
const NOT_INJECTED = Object.keys(INJECTED).map((key) => ({ key, operator: 'DoesNotExist' }));

/**
 * Installs the chart's admission policies, and waits until the API server has noticed.
 * @param annotated a pod that they change
 */
export async function installPolicies(annotated: object): Promise<void> {
  const items = await renderedObjects(
    'quick-start',
    '--show-only=templates/injection.yaml',
    '--set=injection.enabled=true,injection.ca.configMap=vault-ca,vault.addr=https://vault.vault:8200',
    '--set=rollouts.enabled=true',
    `--set=authorization.rules[0].roleIds.sample-app=${ROLE_ID}`,
  );
  for (const { spec } of items.filter(({ kind }) => kind.endsWith('Binding'))) {
    spec.matchResources = { objectSelector: { matchExpressions: NOT_INJECTED } };
  }
  const policies = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
  await kubectlWith(policies, 'create', '--filename=-');
  const dryRun = ['create', '-n', APPS, '--dry-run=server', '--output=json', '--filename=-'];
  await eventually('the API server has noticed', async () => {
    const { spec } = JSON.parse(await kubectlWith(JSON.stringify(annotated), ...dryRun));
    return 'initContainers' in spec;
  });
}
