/** What an installation gets: the chart with the values of `setup`, and the rights of each kind of installation. */
import assert from 'node:assert/strict';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { stringify } from 'yaml';
import type { SetupPlan } from '../../../src/cli/common/access/plan.ts';
import { valuesText } from '../../../src/cli/common/access/values.ts';
import { setupTerraform } from '../../../src/cli/setup/terraform/terraform.ts';
import { version } from '../../../src/shared/base/version.ts';
import { CHART, helmSucceeds } from '../../support/chart/helm.ts';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import { WRITER_CHART } from '../../support/chart/writer-chart.ts';
import { objectsIn } from '../../support/real/kube-objects.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { composed, kustomized, OVERLAYS } from '../manifests/kubectl.ts';

const folder = new ScratchFolder('golden');

const DEFAULTS: SetupPlan = {
  cluster: {
    name: 'prod',
    id: 'uid',
    issuer: 'https://kubernetes.default.svc',
    keys: ['KEY'],
    policyApi: 'v1',
  },
  vault: { address: 'https://127.0.0.1:8200', addressForPods: 'https://vault.vault:8200' },
  kv: 'secret',
  folder: 'apps',
  namespace: 'kubernetes-vault',
};

const WITH_OPTIONS: SetupPlan = {
  ...DEFAULTS,
  vault: {
    ...DEFAULTS.vault,
    namespace: 'platform',
    serverName: 'vault.example.com',
    ca: '-----BEGIN CERTIFICATE-----\nQ0E=\n-----END CERTIFICATE-----\n',
  },
  kv: 'kv',
  folder: 'teams',
  namespaces: ['shop', 'billing'],
  grants: [{ namespaces: ['shop'], read: ['kv/shared/mail'], write: ['pki/issue/shop'] }],
  registry: 'registry.example.com/platform',
};

const WITHOUT_POLICIES: SetupPlan = {
  ...DEFAULTS,
  cluster: { ...DEFAULTS.cluster, policyApi: undefined },
};

function assertGolden(name: string, content: object): void {
  const file = new URL(`golden/${name}.yaml`, import.meta.url);
  const text = stringify(content, { lineWidth: 0, aliasDuplicateObjects: false }).replaceAll(
    version(),
    'VERSION',
  );
  if (process.env['UPDATE_SNAPSHOTS']) writeFileSync(file, text);
  assert.equal(text, readFileSync(file, 'utf8'));
}

function terraformValues(plan: SetupPlan): string {
  const [values] =
    /yamlencode\(.*?^ {2}\}\)$/ms.exec(setupTerraform(plan, { imports: false })) ?? [];
  return values ?? assert.fail('the Terraform file has no values');
}

async function rendered(
  chart: string,
  values: string,
  ...args: readonly string[]
): Promise<KubeObject[]> {
  const place = ['--namespace=kubernetes-vault', '--kube-version=1.37.0'];
  const file = `--values=${folder.write('values.yaml', values)}`;
  return objectsIn(
    await helmSucceeds('template', 'kubernetes-vault', chart, ...place, file, ...args),
  );
}

function afterSetup(plan: SetupPlan, ...args: readonly string[]): Promise<KubeObject[]> {
  return rendered(CHART, valuesText(plan, true), ...args);
}

function expressionsOf({ spec }: KubeObject): string[] {
  const named = [...(spec?.matchConditions ?? []), ...(spec?.variables ?? [])];
  return named.map(({ name, expression }) => `${name} = ${expression}`);
}

const COPIED_EXPRESSIONS = new Set(
  globSync(`${CHART}/files/*/**/*.yaml`)
    .flatMap((file) => objectsIn(readFileSync(file, 'utf8')))
    .flatMap(expressionsOf),
);

/** What the values decide in each object. A policy has a thousand lines, of which the chart fills in a few. */
function contentOf(objects: readonly KubeObject[]): object {
  const entries = objects.map((object) => {
    const { kind, metadata, spec, data } = object;
    const content = kind.endsWith('AdmissionPolicy')
      ? expressionsOf(object).filter((one) => !COPIED_EXPRESSIONS.has(one))
      : (spec?.template?.spec ?? spec ?? data ?? {});
    return [`${kind} ${metadata.name}`, content];
  });
  return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** The rules that are bound to someone, by that subject and the place where they hold. */
function rightsIn(objects: readonly KubeObject[]): Record<string, string[]> {
  const rights: Record<string, string[]> = {};
  for (const {
    metadata: { namespace },
    roleRef,
    subjects = [],
  } of objects) {
    for (const subject of subjects) {
      const role = objects.find(
        ({ kind, metadata }) =>
          kind === roleRef.kind &&
          metadata.name === roleRef.name &&
          (kind === 'ClusterRole' || metadata.namespace === namespace),
      );
      const rules: string[] = role?.rules.map(ruleText) ?? [
        `the cluster's own ${roleRef.kind} ${roleRef.name}`,
      ];
      const key = `${subject.kind} ${subject.namespace}/${subject.name} in ${namespace ?? 'all namespaces'}`;
      rights[key] = [...(rights[key] ?? []), ...rules].sort();
    }
  }
  return rights;
}

function ruleText({ apiGroups, resources, resourceNames, verbs }: KubeObject): string {
  const names = resourceNames ? ` named ${resourceNames}` : '';
  return `${String(apiGroups) || 'core'}/${resources}${names} (${verbs})`;
}

for (const [name, plan] of Object.entries({
  'setup-defaults': DEFAULTS,
  'setup-options': WITH_OPTIONS,
})) {
  test(`${name}: the values, the objects and the rights match the golden file (else run make generate)`, async () => {
    const objects = await afterSetup(plan);
    const values = { script: valuesText(plan, true), terraform: terraformValues(plan) };
    assertGolden(name, { values, rights: rightsIn(objects), objects: contentOf(objects) });
  });
}

test("the charts' other rights match the golden file (else run make generate)", async () => {
  const argo = '--api-versions=argoproj.io/v1alpha1/Rollout';
  const secrets = {
    db: { from: 'secret/db' },
    mail: { from: 'secret/mail', namespaces: ['shop'] },
  };
  assertGolden('rights-of-charts', {
    'one namespace, with Argo Rollouts': rightsIn(
      await afterSetup(DEFAULTS, '--set=watchNamespace=shop', argo),
    ),
    'a cluster without admission policies': rightsIn(
      await afterSetup(WITHOUT_POLICIES, '--kube-version=1.34.0'),
    ),
    "with the cluster's writer": rightsIn(
      await afterSetup(DEFAULTS, '--set=realSecrets.enabled=true'),
    ),
    'vault-secrets': rightsIn(await rendered(WRITER_CHART, stringify({ secrets, image: 'init' }))),
  });
});

test('the rights of the overlays and components match the golden file (else run make generate)', async () => {
  const rights: Record<string, object> = {};
  for (const overlay of OVERLAYS) rights[overlay] = rightsIn(await kustomized(overlay));
  const features = [
    'components/injection',
    'components/rollouts',
    'components/argo-rollouts',
    'components/raft',
  ];
  rights['components in one namespace'] = rightsIn(await composed(features));
  rights['components in all namespaces'] = rightsIn(
    await composed(['components/watch-by-regex', ...features]),
  );
  assertGolden('rights-of-kustomize', rights);
});
