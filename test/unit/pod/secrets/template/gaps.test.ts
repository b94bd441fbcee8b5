import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Gap } from '../../../../../src/pod/secrets/template/gaps.ts';
import { parseTemplate, renderTemplate } from '../../../../../src/pod/secrets/template/template.ts';

const data = { user: 'shop', empty: '', unset: null };

async function gapsIn(body: string): Promise<string[]> {
  const gaps: Gap[] = [];
  const template = parseTemplate(`{{ with (secret "kv/db").Data }}${body}{{ end }}`);
  const onGap = (gap: Gap) => void gaps.push(gap);
  await renderTemplate({ ...template, noValue: '<no value>', onGap }, async () => ({ data }));
  return gaps.map(({ field = '?', isNoValue }) => (isNoValue ? `<${field}>` : field));
}

for (const [body, ...expected] of [
  ['{{ .a }}{{ .user }}{{ .unset }}', '<a>', '<unset>'],
  ['{{ index . "a" }}{{ get . "unset" }}', '<a>', '<unset>'],
  ['{{ or .a .b }}', '<?>'],
  ['{{ get . "a" }}{{ "b" | get . }}{{ get .c "d" }}', 'a', 'b', 'c'],
  ['{{ printf "%s:%s" (get . "a") (get . "b") | base64Encode }}', 'a', 'b'],
  ['{{ printf "%s:%s" (get . "a") (get . "b" | sprig_default "x") }}', 'a'],
  ['{{ dict "a" (get . "a") "b" .unset | toJSON }}', 'a'],
  ['{{ $a := get . "a" }}{{ $b := urlquery $a }}{{ if .user }}{{ $b }}{{ end }}', 'a'],
  ['{{ print .unset }}', 'unset'],
  ['{{ .unset | sprig_quote }}', 'unset'],
  ['{{ get . .user }}', '?'],
] as const) {
  test(`${body} prints a field that has no value`, async () => {
    assert.deepEqual(await gapsIn(body), expected);
  });
}

for (const body of [
  '{{ .user }}{{ .empty }}{{ get . "empty" }}',
  '{{ if .a }}{{ .a }}{{ else }}{{ .user }}{{ end }}',
  '{{ with get . "a" }}{{ . }}{{ else }}{{ .user }}{{ end }}',
  '{{ range $one := get . "unset" }}{{ $one }}{{ end }}',
  '{{ .a | sprig_default "" }}{{ get . "a" | trimSpace | sprig_default "x" }}',
  '{{ or (get . "a") .unset "x" }}{{ eq (get . "a") "" }}{{ not .a }}',
  '{{ $a := get . "a" }}{{ if $a }}{{ $a }}{{ end }}',
  '{{ $a := get . "a" }}{{ if not $a }}{{ $a = "x" }}{{ end }}{{ $a }}',
  '{{ .unset | toJSON }}{{ toJSON . }}',
]) {
  test(`${body} has no gap`, async () => {
    assert.deepEqual(await gapsIn(body), []);
  });
}
