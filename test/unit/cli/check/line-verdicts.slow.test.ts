/** The admission policy, the init container, `check` and `inject` agree on each line. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { admit } from '../../../../src/cli/common/admission/admit.ts';
import { checkWorkloads } from '../../../../src/cli/common/lint/workloads.ts';
import { planPod } from '../../../../src/cli/common/model/pod-model.ts';
import { findTemplateError } from '../../../../src/cli/common/model/template-check.ts';
import { workloadsIn } from '../../../../src/cli/common/model/workloads.ts';
import { parseAnnotation } from '../../../../src/pod/secrets/plan/annotations.ts';
import { fewerIfBrief } from '../../../support/brief.ts';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { inject, policyWith } from '../../../support/inject/inject.ts';
import {
  DENIED_LINES,
  KEYS,
  type Key,
  mutatedLines,
  WORKING,
  webWithLines,
} from '../../../support/inject/lines.ts';
import { LOGINS } from '../../../support/inject/pods.ts';

const policy = policyWith({ ...LOGINS, fromVault: 'secret/apps/{namespace}' });

function verdictsOn(object: KubeObject) {
  const [workload = assert.fail()] = workloadsIn(structuredClone(object), () => 'shop');
  const { warnings, inputs } = admit(workload, 'secret/apps');
  const { problems } = planPod({ pod: workload.pod, configMaps: new Map() }, inputs);
  const [checked = assert.fail()] = checkWorkloads([object], { namespace: 'shop' });
  return {
    denials: warnings.errors,
    refusals: inputs.environment['ANNOTATIONS_PATH'] ? problems.map(({ problem }) => problem) : [],
    mistakes: checked.findings.filter(({ severity }) => severity === 'mistake'),
    hasPlaceholder: checked.excuses.length > 0,
  };
}

async function assertAdmitted(object: KubeObject): Promise<void> {
  const { denials, refusals, mistakes } = verdictsOn(object);
  assert.deepEqual([...denials, ...refusals, ...mistakes], []);
  const { code, stderr } = await inject(policy, object);
  assert.equal(code, 0, stderr);
}

test('a line that works is admitted', async () => {
  for (const key of KEYS)
    for (const line of WORKING[key]) await assertAdmitted(webWithLines(key, line));
});

for (const [key, lines, advice, corrected] of DENIED_LINES) {
  test(`${JSON.stringify(lines)} in vault-${key} is denied until the advice is followed`, async () => {
    const { denials, mistakes } = verdictsOn(webWithLines(key, lines));
    assert.ok(denials.join().includes(advice), denials.join());
    assert.notDeepEqual(mistakes, []);
    assert.equal((await inject(policy, webWithLines(key, lines))).code, 2);
    await assertAdmitted(webWithLines(key, corrected));
  });
}

test('./ is denied in a pod that has no folder', () => {
  const withAppRole = (line: string) => verdictsOn(webWithLines('env', line, { approle: 'web' }));
  assert.match(withAppRole('A = ./db#a').denials.join(), /has none: write the full path$/);
  assert.deepEqual(withAppRole('A = secret/db#a').denials, []);
});

test('a denial stays the same when other lines change', () => {
  for (const [key, lines] of DENIED_LINES) {
    const others = key === 'as-secret' ? 'other/ = ./other' : 'Z = ./other#z';
    assert.deepEqual(
      verdictsOn(webWithLines(key, `# a comment\n${others}\n  ${lines}\n`)).denials,
      verdictsOn(webWithLines(key, lines)).denials,
    );
  }
});

test("the init container still accepts Helm's escape, so that a running workload's pods return", () => {
  const { refusals, mistakes } = verdictsOn(webWithLines('env', 'A = {{`{{ secret "./db" }}`}}'));
  assert.deepEqual([refusals, mistakes.map(({ name }) => name)], [[], ['helm-escape']]);
});

test('inject refuses what only the init container knows, unless a placeholder may explain it', async () => {
  const unknownFunction = webWithLines('env', 'A = {{ with secret "./db" }}{{ ned }}{{ end }}');
  assert.match((await inject(policy, unknownFunction)).stderr, /^error: .*template for A: .*ned/);
  const data = { 'a.conf': '{{`{{ secret "./db" }}`}}', 'b.conf': '{{ if }}' };
  const items = [
    webWithLines('env', 'A = ./db#a', { templates: 'files' }),
    { kind: 'ConfigMap', metadata: { name: 'files' }, data },
  ];
  const { stderr } = await inject(policy, { kind: 'List', items });
  assert.match(stderr, /^error: .*files: b\.conf: .*\nerror: .*a\.conf .* escaped for Helm/);
  for (const line of [`a [\${MODE}] = ./db`, 'a = ./$(STAGE)/db', `a = \${MOUNT:-kv}/db`])
    assert.equal((await inject(policy, webWithLines('secrets', line))).code, 0, line);
});

/** Whether the init container accepts the lines, although the app can't get what their author meant. */
function goesWrongLater(key: Key, lines: string): boolean {
  const { files } = parseAnnotation(`vault-${key}`, lines, { POD_NAME: 'web', POD_NAMESPACE: 'a' });
  return files.some(({ source }) => {
    const nextLine = /=.*\/.*#/;
    if (source.kind === 'secret') return nextLine.test(source.field ?? '');
    const isEscaped = /\{\{\s*(printf +)?["`].*\{\{.*(secret |\.Data\.)/.test(source.text);
    const isFolded = /\}\}.*= +\.\/.*#|^\.\/.*#.* = /.test(source.text);
    const leavesFolder = source.text.includes('secret "../');
    return isEscaped || isFolded || leavesFolder || findTemplateError(source.text) !== undefined;
  });
}

for (const key of KEYS) {
  test(`all agree on random lines of vault-${key}`, async () => {
    const agree = async (lines: string) => {
      const object = webWithLines(key, lines);
      const { denials, refusals, mistakes, hasPlaceholder } = verdictsOn(object);
      const isRefused = refusals.length > 0;
      if (denials.length > 0) assert.ok(isRefused || goesWrongLater(key, lines), denials.join());
      if (denials.length === 0 && !isRefused) return;
      assert.notDeepEqual(mistakes, [], 'check passes');
      if (denials.length > 0 || !hasPlaceholder)
        assert.equal((await inject(policy, object)).code, 2, 'inject passes');
    };
    await fc.assert(fc.asyncProperty(mutatedLines(key), agree), {
      seed: Number(process.env['SEED'] ?? 1),
      numRuns: fewerIfBrief(Number(process.env['FUZZ'] ?? 200)),
    });
  });
}
