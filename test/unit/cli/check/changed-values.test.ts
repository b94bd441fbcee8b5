import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withPossibleChanges } from '../../../../src/cli/check/changed-values.ts';
import { checkWorkloads } from '../../../../src/cli/common/lint/workloads.ts';
import type { ManifestObject } from '../../../../src/cli/common/manifests/shapes.ts';
import { webWith, writerWith } from '../../../support/check.ts';

const withDb = (body: string) => `{{ with (secret "./db").Data.data }}${body}{{ end }}`;

function notesOn(objects: readonly object[]): string {
  const checked = checkWorkloads(objects as ManifestObject[], { namespace: 'shop' });
  assert.deepEqual(
    checked.flatMap(({ findings }) => findings.filter(({ severity }) => severity === 'mistake')),
    [],
  );
  const findings = checked.flatMap((one) =>
    withPossibleChanges(one).findings.slice(one.findings.length),
  );
  return findings.map(({ message }) => message).join('\n');
}

const [DIGITS, BYTES, NONE] = [/^[^\n]*other digits[^\n]*$/, /^[^\n]*UTF-8[^\n]*$/, /^$/];

for (const [body, expected] of [
  ['{{ (parseJSON .a).b }}', DIGITS],
  ['{{ multiply .a .b }}', DIGITS],
  ['{{ .a | base64Decode | toJSON }}', BYTES],
  ['{{ printf "%q" (slice .a 0 3) }}', BYTES],
  ['{{ with base64Decode .a }}{{ print "a" . | toYAML }}{{ end }}', BYTES],
  ['{{ $x := "" }}{{ range .a }}{{ toUpper $x }}{{ $x = base64Decode . }}{{ end }}', BYTES],
  ['parseJSON {{ .parseJSON | toJSON }} {{ add 1 .a }}', NONE],
  ['{{ .a | base64Decode }} {{ .b | toJSON }}', NONE],
  ['{{ .a | base64Decode | printf "%s" | base64Encode | toJSON }}', NONE],
  ['{{ if base64Decode .a }}{{ toJSON . }}{{ end }}', NONE],
] as const) {
  test(`the notes on ${body} match ${expected}`, () => {
    assert.match(notesOn([webWith({ secrets: `a = ${withDb(body)}` })]), expected);
  });
}

test('an entry that still rounds gets no note', () => {
  const keys = { a: withDb('{{ (parseJSON .a).b }}') };
  assert.match(notesOn(writerWith({ keys })), DIGITS);
  assert.match(notesOn(writerWith({ keys, valuesLike: 'vault-secrets-operator' })), NONE);
});

test("a template in the Injector's annotations gets a note only about bytes", () => {
  const podWith = (body: string, more = {}) => {
    const annotations = {
      'vault.hashicorp.com/agent-inject': 'true',
      'vault.hashicorp.com/agent-inject-template-a': withDb(body),
      ...more,
    };
    const spec = { containers: [{ name: 'app', image: 'app' }] };
    return [{ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'web', annotations }, spec }];
  };
  const both = '{{ (parseJSON .a).b }} {{ base64Decode .c | toJSON }}';
  const leftToInjector = { 'pod.boostport.com/vault-agent-annotations': 'disabled' };
  assert.match(notesOn(podWith(both)), BYTES);
  assert.match(notesOn(podWith(both, leftToInjector)), NONE);
  assert.match(notesOn(podWith(`${both} {{ timestamp }}`)), NONE);
});
