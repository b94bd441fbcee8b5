/** The time and the memory of a template. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { findTemplateError } from '../../../../../src/cli/common/model/template-check.ts';
import { namedFields } from '../../../../../src/pod/secrets/template/named-fields.ts';
import { splitAt } from '../../../../../src/pod/secrets/template/search.ts';
import { parseTemplate, renderTemplate } from '../../../../../src/pod/secrets/template/template.ts';
import { assertLinear, times } from '../../../../support/growth.ts';

async function render(source: string, data: object = {}): Promise<string> {
  return String(await renderTemplate(parseTemplate(source), async () => ({ data })));
}

const BIG = '{{$big := indent 500000 "a"}}';
const doubled = (count: number) => `{{$l := list 1}}{{range ${count}}}{{$l = list $l $l}}{{end}}`;
const nested = (count: number, value: string) =>
  `{{$l := ${value}}}{{range ${count}}}{{$l = list $l}}{{end}}`;
const TOO_LONG = /handles at most 1 MiB/;
const TOO_MUCH_HELD = /values take more than 64 MiB/;
const TOO_MUCH_WORK = /processes too much data/;

const REFUSED: Readonly<Record<string, readonly [string, RegExp]>> = {
  'a list that is doubled 30 times': [`${doubled(30)}{{$l}}`, TOO_MUCH_HELD],
  'many large variables': [BIG + '{{$x := print $big 1}}'.repeat(150), TOO_MUCH_HELD],
  'many large arguments': [
    `${BIG}{{list${' (list (print $big $big))'.repeat(90)}}}`,
    TOO_MUCH_HELD,
  ],
  'large values in nested blocks': [
    `${BIG}${'{{with splitList " " $big}}'.repeat(5)}${'{{end}}'.repeat(5)}`,
    TOO_MUCH_HELD,
  ],
  'a list of copies that grows in a loop': [
    `${BIG}{{$l := list}}{{range 200}}{{$l = list $l (print $big .)}}{{end}}`,
    TOO_MUCH_HELD,
  ],
  'long loops that end at once': [
    '{{range loop 10000}}{{break}}{{end}}'.repeat(2_000),
    TOO_MUCH_WORK,
  ],
  'a long count that ends at once': [
    '{{range 10000}}{{range 10000}}{{break}}{{end}}{{end}}',
    TOO_MUCH_WORK,
  ],
  'a large argument in a loop': [
    `${BIG}{{range 10000}}{{$x := toJSON $big}}{{end}}`,
    TOO_MUCH_WORK,
  ],
  'a list that prints too long': [`${BIG}{{list (list $big) (list $big) (list $big)}}`, TOO_LONG],
  'indentation in JSON': [
    `${nested(2000, 'split "" (indent 300000 "a")')}{{toJSONPretty $l}}`,
    TOO_LONG,
  ],
  'indentation in YAML': [
    `${nested(2000, 'replaceAll " " "a\\n" (indent 300000 "a")')}{{toYAML $l}}`,
    TOO_LONG,
  ],
  'a list that is nested too deeply': [
    '{{$l := list}}{{range 10}}{{range 10000}}{{$l = list $l}}{{end}}{{end}}{{$l}}',
    /nested too deeply/,
  ],
  'a long prefix for many keys': [
    `${BIG}{{prefixKeys $big (dict ${times(40, (index) => `"${index}" 1 `)})}}`,
    /prefixKeys adds at most 8 MiB/,
  ],
};

for (const [what, [source, message]] of Object.entries(REFUSED))
  test(`refuses ${what}`, () => assert.rejects(render(source), { name: 'TemplateError', message }));

test('a loop may build a long text piece by piece, and look things up in large values', async () => {
  const fields = Object.fromEntries(
    Array.from({ length: 5_000 }, (_, at) => [`k${at}`, 'v'.repeat(95)]),
  );
  const collect = (append: string) =>
    `{{$s := secret "a"}}{{$all := ""}}{{range $k, $v := $s.Data}}{{$all = ${append}}}{{end}}{{len $all}}`;
  assert.equal(await render(collect('print $all (index $s.Data $k)'), fields), '475000');
  assert.equal(await render(collect('printf "%s,%s" $all $v'), fields), '480000');
  const lookups =
    '{{range 10000}}{{if and (ne $big "") (len $big) (slice $big 0 1)}}{{end}}{{end}}';
  assert.equal(await render(BIG + lookups), '');
});

test("a value stops counting when it goes out of scope, and a secret's content never counts", async () => {
  assert.equal(await render(`${BIG}{{range 200}}{{$x := print $big .}}{{end}}`), '');
  assert.equal(await render(`${BIG}${'{{with print $big 1}}{{end}}'.repeat(200)}`), '');
  assert.equal(await render('{{$s := secret "a"}}'.repeat(200), { a: 'x'.repeat(1e6) }), '');
});

const manyVariables = (count: number) =>
  times(count, (index) => `{{$a${index}:=1}}`) + `{{if $a${count >> 1}}}{{end}}`.repeat(count);

test('many variables take linear time to parse, evaluate, check and list', async () => {
  await assertLinear('rendering', 25_000, (count) => render(manyVariables(count)));
  await assertLinear('checking', 5_000, (count) => findTemplateError(manyVariables(count)));
  await assertLinear('listing', 5_000, (count) => namedFields(parseTemplate(manyVariables(count))));
});

test('tests for a missing field take linear time in a large secret', async () => {
  await assertLinear('a missing field', 8_000, (count) => {
    const data = Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, '']));
    return render(`{{$s := secret "a"}}{{range ${count}}}{{if $s.Data.none}}{{end}}{{end}}`, data);
  });
});

for (const call of ['contains $part $text', 'split $part $text', 'replaceAll $part "" $text'])
  test(`${call} takes linear time`, () =>
    assertLinear(call, 48_000, (length) => {
      const part = `${'a'.repeat(length / 4)}b${'a'.repeat(length)}`;
      return render(`{{$part := "${part}"}}{{$text := "${'a'.repeat(3 * length)}"}}{{${call}}}`);
    }));

test('trim takes linear time with many characters to remove', () =>
  assertLinear('trim', 8_000, (count) => {
    const characters = times(count, (index) => String.fromCodePoint(0x4e00 + index));
    return render(`{{trim "${characters}" "${characters}"}}`);
  }));

test('a long separator splits a text as a short one does', () => {
  const blocks = (minLength: number, maxLength: number) =>
    fc.array(fc.constantFrom('a'.repeat(130), 'ab'.repeat(65), `${'a'.repeat(129)}b`), {
      minLength,
      maxLength,
    });
  const splitsAlike = fc.property(blocks(0, 12), blocks(2, 3), (text, separator) => {
    assert.deepEqual(
      splitAt(text.join(''), separator.join('')),
      text.join('').split(separator.join('')),
    );
  });
  return fc.assert(splitsAlike, { seed: 1 });
});

test('check stops trying calls that are too much work, and blames none of them', () =>
  assert.equal(findTemplateError('{{$x := loop 10000}}'.repeat(50_000)), undefined));
