/** `kubernetes-vault check` with the real Helm. What it makes of the manifests is tested in test/unit/cli/check. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { blocksIn, commandsIn, sectionOf } from '../../support/docs/markdown.ts';
import { builtProgram } from '../../support/installation/programs.ts';
import { findBinary } from '../../support/real/process/binaries.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

const page = readFileSync('docs/how-to/charts.md', 'utf8');
const section = sectionOf(page, 'Check a chart');
const LOOKUP = 'lookup "v1" "Secret" .Release.Namespace .Values.auth.existingSecret';
const OWN_LOOKUP = 'lookup "apps/v1" "StatefulSet" .Release.Namespace "db"';
const APP = `apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db }
spec:
  template:
    spec:
      containers:
        - name: db
          env:
            - name: PASSWORD
              valueFrom: { secretKeyRef: { name: {{ .Values.auth.existingSecret }}, key: password } }
---
apiVersion: example.com/v1
kind: Settings
metadata: { name: db }
`;

/** Types the manual's command, for a chart with one more piece of template. */
function check(template: string, flags: string[] = [], variables = {}): string {
  const folder = new ScratchFolder('check');
  folder.write('postgresql/Chart.yaml', '{ apiVersion: v2, name: db, version: 1.0.0 }');
  folder.write('postgresql/templates/app.yaml', `${APP}spec: "${template}"`);
  folder.write('db-values.yaml', blocksIn(page, 'yaml')[0] ?? '');
  const args = [
    builtProgram('kubernetes-vault'),
    ...commandsIn(section).trim().split(' ').slice(1),
    ...flags,
  ];
  const env = { HOME: folder.path, PATH: dirname(findBinary('helm')), ...variables };
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    cwd: folder.path,
    env,
    timeout: 60_000,
    encoding: 'utf8',
  });
  return `${status} ${stdout}${stderr}`.trim();
}

test("a chart that looks up only its own objects is served, whatever the user's cluster", () => {
  const printed = check(`{{ ${OWN_LOOKUP} | len }}`, ['--version', '1.0.0'], {
    HELM_KUBECONTEXT: 'prod',
  });
  assert.equal(printed, '0 from-vault.db: served\n  StatefulSet db');
});

test('a lookup that fails the upgrade is reported as in the manual', () => {
  const printed = check(
    `{{ if .Release.IsUpgrade }}{{ required "no password" (${LOOKUP}).data }}{{ end }}`,
  );
  assert.equal(printed, `1 ${blocksIn(section, 'text')[0]?.trim()}`);
});

for (const [what, template, expected, ...flags] of [
  [
    'a silent lookup',
    `{{ ${LOOKUP} | dig "data" "password" "" }}`,
    /^1 .* needs .*\n {2}helm install/,
  ],
  [
    'a lookup once the app exists',
    `{{ if ${OWN_LOOKUP} }}{{ ${LOOKUP} }}{{ end }}`,
    /^1 .* needs .*\n {2}helm upgrade/,
  ],
  [
    'a lookup on some clusters',
    `{{ if and (.Capabilities.APIVersions.Has "a.example/v1/B") (eq .Capabilities.KubeVersion.Minor "50") }}{{ ${LOOKUP} }}{{ end }}`,
    /^1 .* needs /,
    '--api-versions=a.example/v1/B',
    '--kube-version=1.50.0',
  ],
  [
    'a list of all Secrets',
    '{{ lookup "v1" "Secret" "shop" "" }}',
    /^1 .* may need .*\n.*shop\/secrets\n/,
  ],
  [
    'a lookup behind that of an unknown kind',
    `{{ if lookup "v1" "Node" "" "" }}{{ ${LOOKUP} }}{{ end }}`,
    /^1 .* may need /,
  ],
  [
    'a misspelled value',
    '',
    /^1 .*from-vault.api: reaches no pod/,
    '--set=auth.exsting=from-vault.api',
  ],
  [
    'an upgrade that cannot be rendered',
    '{{ if .Release.IsUpgrade }}{{ fail "broken" }}{{ end }}',
    /^2 .*not checked\n.*broken/,
  ],
  ['values on standard input', '', /^2 .*Name a file/, '--values=-'],
] as const) {
  test(`the check fails for ${what}`, () => {
    assert.match(check(template, flags), expected);
  });
}

test('without Helm, the error says so, and shows no value', () => {
  const printed = check('', ['--set=password=hunter2'], { PATH: '/nonexistent' });
  assert.match(printed, /^2 .*\n.*put Helm 3.13 or later on the PATH$/);
  assert.doesNotMatch(printed, /hunter2/);
});
