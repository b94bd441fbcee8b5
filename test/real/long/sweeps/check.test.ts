/** `kubernetes-vault check` with the real Helm. What it makes of the manifests is tested in test/unit/cli/check. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { test } from 'node:test';
import {
  MAY_NEED_REAL_SECRET,
  NEEDS_REAL_SECRET,
  REACHES_NO_POD,
} from '../../../../src/cli/check/verdicts.ts';
import { blocksIn } from '../../../support/docs/markdown.ts';
import { builtProgram } from '../../../support/installation/programs.ts';
import { quoting } from '../../../support/quoting.ts';
import { findBinary } from '../../../support/real/process/binaries.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

const FILES = {
  'postgresql/Chart.yaml': `apiVersion: v2
name: postgresql
version: 1.0.0
`,
  'postgresql/templates/server.yaml': `apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db }
spec:
  serviceName: db-postgresql
  selector: { matchLabels: { app: db } }
  template:
    metadata:
      labels: { app: db }
    spec:
      containers:
        - name: postgres
          image: postgres:17
          env:
            - { name: POSTGRES_USER, value: shop }
            - name: POSTGRES_PASSWORD
              valueFrom: { secretKeyRef: { name: "{{ .Values.auth.existingSecret }}", key: password } }
---
apiVersion: v1
kind: Service
metadata: { name: db-postgresql }
spec:
  selector: { app: db }
  ports: [{ port: 5432 }]
`,
  'db-values.yaml': `auth:
  existingSecret: from-vault.db
`,
};
const COMMAND = 'check db ./postgresql -n shop -f db-values.yaml';
const LOOKUP = 'lookup "v1" "Secret" .Release.Namespace .Values.auth.existingSecret';
const OWN_LOOKUP = 'lookup "apps/v1" "StatefulSet" .Release.Namespace "db"';
const OTHER_LOOKUP = 'lookup "apps/v1" "StatefulSet" .Release.Namespace "old"';
const SETTINGS = 'apiVersion: example.com/v1\nkind: Settings\nmetadata: { name: db }';

const failsWith = (verdict: string, rest = /(?:)/) => new RegExp(`^1 .* ${verdict} ${rest.source}`);

/** Checks a minimal chart with one more piece of template. */
function check(template: string, flags: string[] = [], variables = {}, input = ''): string {
  const folder = new ScratchFolder('check');
  for (const [file, text] of Object.entries(FILES)) folder.write(file, text);
  folder.write('postgresql/templates/more.yaml', `${SETTINGS}\nspec: "${template}"`);
  const args = [builtProgram('kubernetes-vault'), ...COMMAND.split(' '), ...flags];
  const env = { HOME: folder.path, PATH: dirname(findBinary('helm')), ...variables };
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    cwd: folder.path,
    env,
    input,
    timeout: 60_000,
    encoding: 'utf8',
  });
  return `${status} ${stdout}${stderr}`.trim();
}

test("the chart is served, also with a lookup of its own objects, whatever the user's cluster and Helm's other flags", () => {
  const flags =
    '--version 1.0.0 --wait --wait=legacy --create-namespace --timeout 5m --username me --kube-context=prod --devel';
  const printed = check(`{{ ${OWN_LOOKUP} | len }}`, flags.split(' '), {
    HELM_KUBECONTEXT: 'prod',
  });
  assert.equal(printed, '0 from-vault.db: served (chart ./postgresql)\n  StatefulSet db');
});

test('a lookup that fails the upgrade is reported, with a VaultSecret', () => {
  const printed = check(
    `{{ if .Release.IsUpgrade }}{{ required "no password" (${LOOKUP}).data }}{{ end }}`,
  );
  const [verdict = '', warning = '', advice = '', ...values] = printed.split('\n\n');
  assert.match(
    verdict,
    quoting(
      'src/cli/check/verdicts.ts',
      /^1 from-vault\.db: /,
      'needs a real Secret',
      / \(chart \.\/postgresql\)\n {2}helm upgrade: /,
      'the chart reads it with lookup, which finds nothing',
      /$/,
    ),
  );
  assert.match(
    warning,
    quoting(
      'src/cli/check/report.ts',
      /^/,
      'Under Argo CD or helm template, lookup finds no real Secret either, so the app may have no password.',
      /\n/,
      "Install this chart with Helm or Flux, or choose values with which it doesn't look up",
      / from-vault\.db\.$/,
    ),
  );
  assert.match(advice, /^Use a real Secret /);
  assert.match(values.join('\n'), /\nkind: VaultSecret\n.* name: db\n.* from: \.\/db$/s);
});

for (const [what, template, expected, ...flags] of [
  [
    'a silent lookup',
    `{{ ${LOOKUP} | dig "data" "password" "" }}`,
    failsWith(NEEDS_REAL_SECRET, /.*\n {2}helm install/),
  ],
  [
    'a lookup once the app exists',
    `{{ if ${OWN_LOOKUP} }}{{ ${LOOKUP} }}{{ end }}`,
    failsWith(NEEDS_REAL_SECRET, /.*\n {2}helm upgrade/),
  ],
  [
    'a lookup on some clusters',
    `{{ if and (.Capabilities.APIVersions.Has "a.example/v1/B") (eq .Capabilities.KubeVersion.Minor "50") }}{{ ${LOOKUP} }}{{ end }}`,
    failsWith(NEEDS_REAL_SECRET),
    '--api-versions=a.example/v1/B',
    '--kube-version=1.50.0',
  ],
  [
    'a list of all Secrets',
    '{{ lookup "v1" "Secret" "shop" "" }}',
    failsWith(MAY_NEED_REAL_SECRET, /.*\n.*shop\/secrets\n/),
  ],
  [
    'a lookup behind that of an unknown kind',
    `{{ if lookup "v1" "Node" "" "" }}{{ ${LOOKUP} }}{{ end }}`,
    failsWith(MAY_NEED_REAL_SECRET),
  ],
  [
    'a misspelled value',
    '',
    new RegExp(`^1 .*from-vault.api: ${REACHES_NO_POD}`),
    '--set=auth.exsting=from-vault.api',
  ],
  [
    'an upgrade that cannot be rendered',
    '{{ if .Release.IsUpgrade }}{{ fail "broken" }}{{ end }}',
    quoting('src/cli/check/run-check.ts', /^2 .*/, 'not checked', /\n.*broken/),
  ],
  [
    'a lookup of any key, with a random default',
    `{{ get ((${LOOKUP}).data | default dict) "rare" | default (randAlphaNum 9) }}`,
    failsWith(NEEDS_REAL_SECRET, quoting('src/cli/check/report.ts', /.*\n.*\n\n/, 'Under Argo CD')),
  ],
  [
    'a second value with the same name, which the chart ignores',
    '',
    quoting(
      'src/cli/check/verdicts.ts',
      /^1 from-vault.db: /,
      'a value reaches no pod',
      / .*\n {2}admin.existingSecret: [^\n]*$/,
    ),
    '--set-literal=admin.existingSecret=from-vault.db',
  ],
  [
    'an object that only an upgrade in a cluster has',
    `{{ if ${OWN_LOOKUP} }}"\n---\n${SETTINGS.replace('Settings', 'Backup')}\nsecret: "from-vault.db{{ end }}`,
    failsWith(NEEDS_REAL_SECRET, /.*\n {2}Backup db/),
  ],
  [
    'a long message, which stays whole but for the passwords',
    '{{ fail (print (repeat 300 "x") .Values.auth.password " hunter3. Do this.") }}',
    /^2 .*\n.*x{300}\[secret\] \[secret\]. Do this.$/,
    '--set=auth.password=hunter2',
    '--password=hunter3',
  ],
  ['a mistyped flag', '', /^2 error: unknown option '--pasword'\n/, '--pasword=hunter2'],
] as const) {
  test(`the check fails for ${what}`, () => {
    assert.match(check(template, flags), expected);
  });
}

test('without Helm, the error says so, and shows no value', () => {
  const printed = check('', ['--set=password=hunter2'], { PATH: '/nonexistent' });
  assert.match(
    printed,
    quoting(
      'src/cli/common/inputs/helm.ts',
      /^2 .*\n.*/,
      'put Helm 3.13 or later on the PATH',
      /$/,
    ),
  );
  assert.doesNotMatch(printed, /hunter2/);
});

test('values on standard input reach every run of Helm', () => {
  const printed = check(
    `{{ if .Values.acl }}{{ (${LOOKUP}).data }}{{ end }}`,
    ['-f', '-'],
    {},
    'acl: true',
  );
  assert.match(printed, failsWith(NEEDS_REAL_SECRET));
});

test('lookups that change no object are no alarm, also beside a random value', () => {
  const printed = check(
    `{{ $_ := ${LOOKUP} }}{{ if ${OTHER_LOOKUP} }}{{ fail "migrate" }}{{ end }}{{ randAlphaNum 9 }}`,
  );
  assert.match(printed, /^0 from-vault.db: served .*\n.*\n {2}note: .* lookup/);
});

test('with the advised real Secret, the upgrade is rendered, and Argo CD is warned of', () => {
  const printed = check(
    `{{ if .Release.IsUpgrade }}{{ required "no password" ((${LOOKUP}).data).password }}{{ end }}`,
    ['--set=auth.existingSecret=db'],
  );
  assert.match(
    printed,
    quoting(
      ['src/cli/check/format.ts', 'src/cli/check/report.ts'],
      /^0 /,
      'Nothing to check',
      /.*\n\n/,
      'Under Argo CD',
    ),
  );
});

test('manifests on standard input are checked without Helm, and an empty input fails', () => {
  const piped = (input: string) => {
    const args = [builtProgram('kubernetes-vault'), 'check', '-', '-n', 'shop'];
    const { status, stdout, stderr } = spawnSync(process.execPath, args, {
      env: {},
      input,
      encoding: 'utf8',
    });
    return `${status} ${stdout}${stderr}`;
  };
  const guide = readFileSync('docs/how-to/charts.md', 'utf8');
  const env = blocksIn(guide, 'yaml').find((block) => block.startsWith('env:')) ?? '';
  const app = `apiVersion: apps/v1
kind: Deployment
metadata: { name: web, namespace: shop }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata:
      labels: { app: web }
    spec:
      containers:
        - name: web
          image: web:1.0.0
${env.replace(/^(?=.)/gm, ' '.repeat(10))}`;
  assert.match(
    piped(app),
    quoting(
      'src/cli/common/inputs/inputs.ts',
      /^0 from-vault.db: served .*\n {2}/,
      'standard input',
      /:\d+: Deployment web\n\nNote: .*lookup/,
    ),
  );
  assert.match(
    piped(''),
    quoting('src/cli/common/inputs/inputs.ts', /^2 .*\n.*/, 'has no objects'),
  );
});
