import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse, parse as parseYaml } from 'yaml';
import { checkSecrets } from '../../../src/pod/secrets/plan/check.ts';
import { functions, SPECIAL_FUNCTIONS } from '../../../src/pod/secrets/template/functions.ts';
import { parseTemplate, renderTemplate } from '../../../src/pod/secrets/template/template.ts';

function read(path: string): string {
  return readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');
}

const page = read('docs/reference/lines-and-templates.md');

test('every line in the guide is valid', () => {
  const lines = [...page.matchAll(/^\| `(\S+ (?:\[.*\] )?= .*?)` \|/gm)].map(([, line]) => line);
  assert.ok(lines.length >= 12);
  for (const line of lines) {
    const { text, isGood } = checkSecrets({ VAULT_SECRETS: line });
    assert.ok(isGood, text);
  }
});

test('the example uses secrets that the quick start’s policy allows', () => {
  const { spec } = parse(read('deploy/examples/secrets-as-files.yaml')).spec.template;
  type Variable = { name: string; value: string };
  const variables: Variable[] = spec.initContainers[0].env;
  const environment = Object.fromEntries(variables.map(({ name, value }) => [name, value]));
  const { text, isGood } = checkSecrets(environment);
  assert.ok(isGood, text);
  const [allowed = ''] =
    read('deploy/quick-start/policies/sample-app.hcl').match(/path ".*"/) ?? [];
  assert.deepEqual(text.match(/path ".*?"/g), [allowed]);
});

const [, section = ''] = /^## Templates\n(.*?)^## /ms.exec(page) ?? [];

/** A pipe ends a cell of a table unless it is escaped. */
const templates = [...section.matchAll(/`([^`]*\{\{[^`]*\}\}[^`]*)`/g)].map(([, code = '']) =>
  code.replaceAll('\\|', '|'),
);

test('the guide lists each template function, and no others', () => {
  const [, list = ''] = section.split('### Functions\n');
  const named = [...list.matchAll(/`(\w+)`/g)].map(([, name = '']) => name);
  const known = [...SPECIAL_FUNCTIONS, ...functions.keys()];
  assert.deepEqual(named.toSorted(), known.toSorted());
});

test('the templates in the guide are valid', () => {
  const whole = templates.filter((template) => template !== '{{- … -}}');
  assert.ok(whole.length > 8);
  for (const template of whole) parseTemplate(template);
});

test('a password keeps every character if it is quoted as the guide says', async () => {
  const password = `a b"c'd$e\`f\\g+h%i&j<k>l#m:n@o/p\u2028é😀`;
  const quotedBy = async (mark: string) => {
    const template = templates.find((one) => one.includes(mark)) ?? assert.fail(mark);
    const source = `{{with secret "a"}}${template}{{end}}`;
    const file = await renderTemplate(parseTemplate(source), async () => ({ data: { password } }));
    return file.toString();
  };
  const json = await quotedBy('toJSON');
  assert.equal(JSON.parse(json), password);
  assert.equal(parseYaml(json), password);
  const url = new URL(`db://shop:${await quotedBy('urlquery')}@db/shop`);
  assert.equal(decodeURIComponent(url.password), password);
  const script = `PASSWORD=${await quotedBy("'\\\\''")}; printf %s "$PASSWORD"`;
  assert.equal(execFileSync('sh', ['-c', script]).toString(), password);
});
