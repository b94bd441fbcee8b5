import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findTemplateError } from '../../../../../src/cli/common/model/template-check.ts';
import { parseTemplate, renderTemplate } from '../../../../../src/pod/secrets/template/template.ts';
import { CASES, inData, SECRETS } from '../../../../support/secrets/template-cases.ts';

test('no template that Vault Agent and we render is said to fail', () => {
  const templates = Object.values(CASES).flatMap((cases) => cases.map(([text]) => inData(text)));
  const branches = `{{$s := ""}}{{if .yes}}{{$s = secret "kv/app"}}{{end}}{{$s.Data.user}}
    {{$n := .port}}{{if .yes}}{{$n = len .list}}{{end}}{{eq $n 5}}`;
  for (const template of [...templates, inData(branches)]) {
    assert.equal(findTemplateError(template), undefined, template);
  }
});

const inSecret = (text: string) => `{{with secret "secret/data/app"}}${text}{{end}}`;
const FAILING: readonly (readonly [template: string, reason: string])[] = [
  [inSecret('\n{{if eq .Data.metadata.version 1}}{{end}}'), 'line 2, column 6: eq cannot compare'],
  [inData('{{.port | lt 1024}}'), 'lt cannot compare'],
  [inData('{{range $name, $value := .map}}{{ne $value 0}}{{end}}'), 'ne cannot compare'],
  ['{{$s := secret "secret/data/app"}}{{gt $s.Data.data.port 1}}', 'gt cannot compare'],
  [inData('{{printf "%.2f" .port}}'), 'printf cannot print value 1'],
  [inData('{{printf "%s" .user .password}}'), 'printf has more values'],
  [inData('{{replaceAll "a" .user}}'), 'replaceAll takes 3 values, not 2'],
  [inData('{{divide 2.5 .port}}'), 'divide takes whole numbers'],
  [inSecret('{{.data.user}}'), 'a secret has no .data'],
  [`${inSecret('')}{{.Data.data.user}}`, '.Data is outside of any secret'],
  [inSecret('{{.Data.data.with-dash}}'), 'line 1, column'],
  ['{{with secret "kv/app"}}', 'this with has no end'],
];

test('a template that fails with any secret is found without one', async () => {
  const data = { data: SECRETS['secret/data/app'], metadata: { version: 1 } };
  for (const [template, reason] of FAILING) {
    assert.ok(
      findTemplateError(template)?.message.includes(reason),
      `${template}: ${findTemplateError(template)}`,
    );
    await assert.rejects(async () =>
      renderTemplate(parseTemplate(template), async () => ({ data })),
    );
  }
});
