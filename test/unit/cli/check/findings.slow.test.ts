/** Each rule of `check`, with an input that it reports and a similar one that it leaves alone. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { ReportOptions } from '../../../../src/cli/check/report.ts';
import { mistake } from '../../../../src/cli/common/lint/finding.ts';
import { checkWorkloads } from '../../../../src/cli/common/lint/workloads.ts';
import { parseManifest } from '../../../../src/cli/common/manifests/manifests.ts';
import type { Fields } from '../../../../src/shared/base/json.ts';
import { webWith, withTemplates } from '../../../support/check.ts';
import { reportOn } from '../../../support/check-report.ts';
import { APP } from '../../../support/inject/pods.ts';
import { web } from '../../../support/inject/workload-errors.ts';

type Input = string | Fields | readonly Fields[];
type Case = readonly [what: string, input: Input, expected?: RegExp];

function renderingOf(input: Input) {
  const text = typeof input === 'string' ? input : JSON.stringify({ items: [input].flat() });
  const { objects } = parseManifest(text, 'web.yaml');
  const sources = [{ file: 'web.yaml', text }];
  return { values: {}, objects, sources, lookups: [], deadValues: [], failure: undefined };
}

function check(input: Input, options: Partial<ReportOptions> = {}) {
  return reportOn(renderingOf(input), { namespace: 'shop', ...options });
}

const REFERENCE = readFileSync('docs/how-to/check-in-ci.md', 'utf8');

function expectHeading(heading: string, cases: readonly Case[]): void {
  for (const [what, input, expected] of cases) {
    test(`${what}: ${heading}`, () => {
      const { text, isServed } = check(input);
      assert.match(text, new RegExp(`^\\w+ [\\w-]+/web: ${heading} \\(web.yaml:1\\)$`, 'm'));
      if (expected) assert.match(text, expected);
      assert.equal(isServed, heading !== 'has errors');
      assert.equal(check(input, { strict: true }).isServed, !heading.startsWith('has '));
      const accept = text.match(/(?<= \[)[a-z-]+(?=\]$)/gm) ?? [];
      assert.ok(check(input, { strict: true, accept }).isServed);
      for (const name of accept) assert.ok(REFERENCE.includes(`\`${name}\``), name);
    });
  }
}

const env = 'A = ./db#a';
const ENV = 'pod.boostport.com/vault-env';
const SECRETS = 'pod.boostport.com/vault-secrets';
const annotations = { [ENV]: env };
const TEMPLATE = '{{ with secret "./db" }}{{ .Data.data.a }}{{ end }}';
const pod = (metadata: Fields, spec: Fields = {}) => ({
  kind: 'Pod',
  metadata: { name: 'web', ...metadata },
  spec: { containers: [{ name: 'web' }], ...spec },
});
const annotated = (key: string, value: unknown) => pod({ annotations: { [key]: value } });
const yaml = (...lines: string[]) =>
  [
    'kind: Pod',
    'spec: { containers: [{ name: web }] }',
    'metadata:\n  name: web\n  annotations:',
  ].join('\n') + lines.map((line) => `\n    ${line}`).join('');
const configMap = (name: string, own: Fields = {}) => ({
  kind: 'ConfigMap',
  metadata: { name, annotations: own },
  data: { a: TEMPLATE },
});
const hook = (event: string, weight = 0) => ({
  'helm.sh/hook': event,
  'helm.sh/hook-weight': String(weight),
});
const job = (own: Fields, ours: Record<string, string> = { templates: 'files' }) => ({
  ...webWith(ours),
  kind: 'Job',
  metadata: { name: 'web', annotations: own },
});
const denyAll = (podSelector: Fields) => ({
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  spec: { podSelector, policyTypes: ['Egress'] },
});
const mounting = (secrets: string, subPath: string, name = 'kubernetes-vault') =>
  pod(
    { annotations: { [SECRETS]: secrets } },
    {
      containers: [{ name: 'web', volumeMounts: [{ name, subPath, mountPath: '/etc/a' }] }],
      volumes: [{ name, ...VOLUMES[name] }],
    },
  );
const referringTo = (name: string) =>
  webWith({ env }, { env: [{ name: 'B', valueFrom: { secretKeyRef: { name, key: 'b' } } }] });
const VOLUMES: Record<string, Fields> = {
  'kubernetes-vault': { emptyDir: { medium: 'Memory' } },
  some: { secret: { secretName: 'from-vault.db', items: [{ key: 'k', path: 'key' }] } },
  all: { secret: { secretName: 'from-vault.db' } },
  other: { emptyDir: {} },
};

expectHeading('has errors', [
  [
    'Helm in a path',
    webWith({ env: 'A = kv/{{ .Release.Namespace }}/db#a' }),
    /Helm.* \.\/ \[helm-expression\]\n$/,
  ],
  [
    "Helm in a template's path",
    withTemplates({ a: '{{ secret "./{{ .Values.db }}" }}' }),
    /helm-expression/,
  ],
  ['Helm in a setting', webWith({ templates: '{{ include "name" . }}' }), /helm-expression/],
  ["Helm's escape", webWith({ env: `A = {{\`${TEMPLATE}\`}}` }), /helm-escape/],
  ["Helm's escape in a ConfigMap", withTemplates({ a: `{{\`${TEMPLATE}\`}}` }), /helm-escape/],
  ['two lines in one', webWith({ env: 'A = ./db#a;B=./db#b' }), /its own line.*\[invalid-line/],
  ['lines as a label', pod({ labels: annotations }), /misplaced.* metadata.labels/],
  ['annotations in the spec', pod({}, { annotations }), /misplaced.* spec.annotations/],
  ['annotations beside metadata', { ...pod({}), annotations }, /misplaced/],
  ['annotations as a list', pod({ annotations: [annotations] }), /misplaced/],
  [
    'annotations on a container',
    webWith({}, { annotations }),
    /containers.*spec.template.metadata.annotations/,
  ],
  ['annotations on the workload', job(annotations, {}), /misplaced/],
  ['a map of lines', annotated(ENV, { A: './db#a' }), /is a map/],
  ['a list of lines', annotated(ENV, [env]), /is a list/],
  ['a comment after a path', webWith({ env: `${env} # ours` }), /a comment needs its own line/],
  ['an absolute file', webWith({ secrets: '/etc/key = ./db#a' }), /relative to vault-folder/],
  ['a misspelt prefix', annotated('pod.bostport.com/vault-env', env), /unknown-annotation/],
  ['a misspelt request', webWith({ template: 'files' }), /unknown-annotation/],
  [
    'swapped letters in a request',
    webWith({ tempaltes: 'files' }),
    /nearest name is \S+-templates /,
  ],
  [
    "a bad line beside a setting's placeholder",
    webWith({ env: 'A', refresh: '$EVERY' }),
    /invalid-line/,
  ],
  [
    "a bad template with the app's own variable",
    withTemplates({ a: `\${HOME} {{ if }}` }),
    /invalid-template/,
  ],
  ['a bad line with a name for .NET', webWith({ env: 'A__B__C = ./db' }), /invalid-line/],
  ['a misspelt end', webWith({ env: 'A = {{ with secret "./db" }}{{ ned }}' }), /invalid-template/],
  ['a pod in kube-system', pod({ annotations, namespace: 'kube-system' }), /unserved-namespace/],
]);

expectHeading('has warnings', [
  [
    'a renamed ConfigMap',
    [job({}), configMap('prod-files-7g2')],
    /has prod-files-7g2: if kustomize/,
  ],
  [
    'a policy that denies all egress',
    [webWith({ env }), denyAll({})],
    /egress to Vault.*network-policy/,
  ],
  ['a hook before its ConfigMap', [job(hook('pre-install')), configMap('files')], /late-configmap/],
  [
    'a heavier ConfigMap',
    [job(hook('pre-upgrade')), configMap('files', hook('pre-upgrade', 1))],
    /helm upgrade/,
  ],
  [
    'a ConfigMap with a later name',
    [job(hook('pre-install'), { templates: 'x' }), configMap('x', hook('pre-install'))],
    /late-configmap/,
  ],
  [
    "Argo CD's hook",
    [job({ 'argocd.argoproj.io/hook': 'PreSync' }), configMap('files')],
    /Argo CD/,
  ],
  ['a key that appears twice', yaml(`${ENV}: ${env}`, `${ENV}: B = ./db#b`), /duplicate-key/],
  [
    'two maps of annotations',
    `${yaml(`${ENV}: ${env}`)}\n  annotations: { a: b }`,
    /duplicate-key/,
  ],
  ['a field that YAML drops', yaml(`${SECRETS}: a = ./db #a`), /yaml-comment/],
  ['a boolean', yaml(`${ENV}: ${env}`, 'pod.boostport.com/vault-renew: true'), /in quotes/],
  ['a comment after a template', webWith({ env: `A = ${TEMPLATE} # ours` }), /comment-in-value/],
  [
    'a wildcard in a path',
    webWith({ secrets: 'all/ = ./folder/*' }),
    /folder\/\*, but wildcards aren't supported: write the name of each secret.*\[wildcard/,
  ],
  ["a wildcard in a variable's path", webWith({ env: 'A = ./db-*#a' }), /\[wildcard/],
  ['a wildcard in a template', webWith({ env: 'A = {{ (secret "./*").Data }}' }), /\[wildcard/],
  [
    'a wildcard for fields',
    webWith({ secrets: 'a.env [only=DB_*] = ./db' }),
    /each field.*\[wildcard/,
  ],
  [
    "the shell's spelling",
    webWith({ env: `A = kv/\${POD_NAMESPACE}/db#a` }),
    /write \$\(POD_NAMESPACE\)/,
  ],
  [
    "a variable that resembles the pod's",
    webWith({ env: 'A = ./$(NAME)#a' }),
    /write \$\(POD_NAME\).*note: .*--env NAME=/s,
  ],
  ['a subPath without a file', mounting('a = ./db', 'b'), /empty-subpath/],
  ['a subPath without an item', mounting('a = ./db', 'k', 'some'), /empty-subpath/],
  [
    "the Injector's annotations",
    annotated('vault.hashicorp.com/agent-inject', 'true'),
    /inject --report/,
  ],
  [
    'a variable that one of the containers sets',
    web(
      { env },
      { containers: [APP, { ...APP, name: 'other', env: [{ name: 'A', value: 'a' }] }] },
    ),
    /shadowed-variable/,
  ],
  ['a path outside the folder', webWith({ env: 'A = kv/db#a' }), /needs-grant/],
  ['a named AppRole', webWith({ env: 'A = kv/db#a', approle: 'api' }), /role api .*needs-role/],
  ['an existing role', webWith({ env: 'A = kv/db#a', role: 'api' }), /role api .*needs-role/],
  [
    'a misspelt virtual Secret',
    referringTo('form-vault.db'),
    /write from-vault.db \[misspelt-secret/,
  ],
  [
    'other lines on the workload than on its pod',
    job(annotations, { env: 'B = ./db#b' }),
    /misplaced/,
  ],
  ['a misspelt setting', webWith({ env, foldr: '/etc/a' }), /unknown-annotation/],
  ['a missing letter in a setting', webWith({ env, refesh: '9m' }), /nearest name is \S+-refresh /],
  ['an impossible port', webWith({ env, 'init-port': '610010' }), /from 1024 to 65535/],
  ['a setting without a request', webWith({ renew: 'true' }), /ignored-annotation/],
  [
    "an operator's resource",
    {
      apiVersion: 'monitoring.coreos.com/v1',
      kind: 'Prometheus',
      metadata: { name: 'web' },
      spec: { podMetadata: { annotations } },
    },
    /not-checked/,
  ],
]);

expectHeading('has warnings', [
  ['$EVERY', webWith({ env, refresh: '$EVERY' }), /note: .*\[placeholder]/s],
  ['__ACTION__', webWith({ env, 'on-change': '__ACTION__' }), /note: .*\[placeholder]/s],
  ["Jinja's placeholder", webWith({ env: 'A = ./{{ tier }}/db#a' }), /placeholder \{\{ tier \}\}/],
  ['a placeholder in a valid line', webWith({ env: `A = ./\${TIER}#a` }), /placeholder/],
  ["a placeholder for a ConfigMap's name", webWith({ templates: `\${FILES}` }), /placeholder/],
  [
    'a placeholder in a ConfigMap',
    withTemplates({ a: `{{ (secret "./db").Data.data.\${KEY} }}` }),
    /placeholder/,
  ],
  ['a variable of the installation', webWith({ env: 'A = ./$(my.region)#a' }), /--env my.region=/],
  ['a test hook', job(hook('test'), { env: 'A' }), /test hook/],
  ["Jinja's placeholder in a ConfigMap", withTemplates({ a: 'tier = {{ tier }}' }), /placeholder/],
  ['a mistake beside a placeholder', webWith({ env: `A = ./\${TIER}#a\nB` }), /note: .*line 2/],
]);

expectHeading('not fully checked', [
  [
    'an init container of its own',
    webWith({ approle: 'web', 'init-container': 'web' }),
    /own init container/,
  ],
]);

expectHeading('gets nothing from Vault', [
  ["another program's annotation", annotated('example.org/vault-env', env), /note: /],
  ['an unrelated name with our prefix', annotated('pod.boostport.com/app', 'team=a'), /note: /],
]);

expectHeading('no errors found', [
  ['a hook after its ConfigMap', [job(hook('post-install')), configMap('files')]],
  ['a lighter ConfigMap', [job(hook('pre-install')), configMap('files', hook('pre-install', -1))]],
  ['a policy for other pods', [webWith({ env }), denyAll({ matchLabels: { app: 'other' } })]],
  ["kustomize's commonAnnotations", [job(annotations, { env }), configMap('files', annotations)]],
  [
    'a field named Values',
    withTemplates({ a: '{{ with (secret "./db").Data.data }}{{ .Values.a }}{{ end }}' }),
  ],
  [
    "a template's variable in capitals",
    withTemplates({ a: '{{ $DB := secret "./db" }}{{ $DB.Data.data.a }}' }),
  ],
  ["YAML's comments", yaml(`${ENV}: ${env} #ours`, `${SECRETS}: a = ./db # all of it`)],
  [
    "a URL's fragment, and a line of comment",
    webWith({ env: `# {{ .Values.a }} $TIER\nA = ${TEMPLATE}#top` }),
  ],
  ['a real Secret with a dot', referringTo('prod-vault.tls')],
  [
    'a real Secret with a name like a virtual one',
    [referringTo('form-vault.db'), { kind: 'Secret', metadata: { name: 'form-vault.db' } }],
  ],
  ['a subPath of a file', mounting('a = ./db', 'a')],
  ['a subPath in a folder', mounting('a/ = ./db', 'a/b')],
  ['a subPath of an item', mounting('a = ./db', 'key', 'some')],
  ['a subPath of any key', mounting('a = ./db', 'b', 'all')],
  ['a subPath of another volume', mounting('a = ./db', 'b', 'other')],
]);

test('--accept can be narrowed to one workload, and says when it is needless', () => {
  const web = webWith({ env: 'A' });
  for (const name of ['web', 'shop/web', 'deployment/web', 'Deployment shop/web']) {
    const { text, isServed } = check([web, { ...web, metadata: { name: 'api' } }], {
      accept: [`invalid-line:${name}`],
    });
    assert.match(
      text,
      /web: accepted .*\n {2}web.yaml:1: accepted: .*\n.*api: has errors .*\n.*\n$/,
    );
    assert.ok(!isServed);
  }
  assert.match(
    check(web, { accept: ['needs-grant'] }).text,
    /has errors.*no alarm for needs-grant/s,
  );
});

test("--accept with a Secret's name accepts no finding of that name", () => {
  const web = webWith({ env: 'A', 'as-secret': 'invalid-line/ = ./db' });
  assert.match(
    check(web, { accept: ['invalid-line'] }).text,
    /^invalid-line: accepted.*has errors/s,
  );
});

test('the excuses also apply to a finding from Vault', () => {
  const passes = (input: Input) => {
    const [rendering, options] = [renderingOf(input), { namespace: 'shop' }];
    const findings = [mistake('missing-secret', 'Vault lacks it')];
    const tried = checkWorkloads(rendering.objects, options).map((one) => ({ ...one, findings }));
    return reportOn(rendering, options, tried).isServed;
  };
  assert.ok(passes(webWith({ env: `A = ./\${TIER}#a` })));
  assert.ok(passes(job(hook('test'), { env })));
  assert.ok(!passes(webWith({ env, refresh: '$EVERY' })));
});

test('an annotation in the values that reaches no object is a warning', () => {
  const checkValue = (lines: string, options: Partial<ReportOptions> = { strict: true }) => {
    const values = { worker: { annotations: { [ENV]: lines } } };
    return reportOn(
      { ...renderingOf(webWith({ env })), values },
      { namespace: 'shop', ...options },
    );
  };
  const unused = 'B = ./db#b';
  assert.match(checkValue(unused).text, /warning: .* in worker.annotations reaches no pod/);
  assert.ok(!checkValue(unused).isServed);
  assert.ok(checkValue(unused, {}).isServed);
  assert.ok(checkValue(unused, { strict: true, accept: ['unused-value'] }).isServed);
  assert.ok(checkValue(env).isServed);
  assert.ok(checkValue('A = ./{{ .Values.secret }}#a').isServed);
});

test('data/ counts as part of the API only where the mount can end', () => {
  const grantFor = (path: string, folder: string): string | undefined =>
    /needs a grant.*read: \[(.*?)\]/.exec(
      check(webWith({ env: `A = ${path}#a` }), { folder }).text,
    )?.[1];
  assert.equal(grantFor('secret/apps/data/shop/x', 'secret/apps'), 'secret/apps/data/shop/x');
  assert.equal(grantFor('other/kv/data/x', 'secret/apps'), 'other/kv/x');
  assert.equal(grantFor('secret/data/apps/shop/x', 'secret/apps'), undefined);
  assert.equal(grantFor('teams/kv/data/apps/shop/x', 'teams/kv/apps'), undefined);
  assert.equal(grantFor('teams/kv/data/shop/x', 'teams/kv/{namespace}'), undefined);
});
