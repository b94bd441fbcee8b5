/** A template passes numbers and bytes on as they are, or fails. */
import assert from 'node:assert/strict';
import { isUtf8 } from 'node:buffer';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { parseTemplate, renderTemplate } from '../../../../../src/pod/secrets/template/template.ts';
import type { Fields } from '../../../../../src/shared/base/json.ts';

/** The text of a number in JSON, often one that a float64 would round or reformat. */
const jsonNumber: fc.Arbitrary<string> = fc.stringMatching(
  /^-?(?:0|[1-9]\d{0,3}|[1-9]\d{14,24})(?:\.\d{1,20})?(?:[eE][+-]?\d{1,3})?$/,
);

async function bytesOf(body: string, data: Fields, roundsNumbers = false): Promise<Buffer> {
  const template = parseTemplate(`{{with (secret "a").Data}}${body}{{end}}`);
  return await renderTemplate({ ...template, roundsNumbers }, async () => ({ data }));
}

/** Renders with the parsed number in `$n`. */
async function withNumber(number: string, body: string, roundsNumbers = false): Promise<string> {
  const source = `{{$n := (parseJSON .json).n}}${body}`;
  return String(await bytesOf(source, { json: `{"n": ${number}}`, port: 80 }, roundsNumbers));
}

test('a parsed number is printed as it was written, in every format', async () => {
  const body =
    '{{$n}} {{printf "%v %s %q" $n $n $n}} {{toJSON $n}} {{toYAML $n}} {{list $n}} {{parseJSON .json | toJSON}} {{(parseJSON .json | textFields).n}}';
  const isKept = fc.asyncProperty(jsonNumber, async (n) => {
    const expected = `${n} ${n} ${n} "${n}" ${n} ${n} [${n}] {"n":${n}} ${n}`;
    assert.equal(await withNumber(n, body), expected);
  });
  await fc.assert(isKept, { seed: 1, numRuns: 200, examples: [['12345678'], ['1.10'], ['-0']] });
});

test('parsed numbers are compared and computed exactly, however they are written', async () => {
  const integer = fc.bigInt({ min: -(10n ** 30n), max: 10n ** 30n });
  const step = fc.constantFrom(-1n, 0n, 1n, 10n ** 25n);
  const isExact = fc.asyncProperty(integer, step, async (a, difference) => {
    const b = a + difference;
    const body = `{{$m := parseJSON "${b}.00e0"}}{{lt $n $m}} {{eq $n $m}} {{gt $n ${b}}} {{add $n $m}} {{multiply $n $m}} {{printf "%d" $m}}`;
    const expected = [a < b, a === b, a > b, a + b, a * b, b].join(' ');
    assert.equal(await withNumber(String(a), body), expected);
  });
  await fc.assert(isExact, { seed: 1, numRuns: 200 });
});

test('what works with a float works with a parsed number', async () => {
  for (const [number, body, expected] of [
    ['12345678', '{{printf "%.0f" $n}}', '12345678'],
    ['1', '{{eq $n 1.0}} {{ne $n 1.0}} {{gt $n 0.5}} {{le $n 0.5}}', 'true false true false'],
    ['1.10', '{{eq $n 1.1}} {{eq $n (parseJSON "11e-1")}} {{eq $n nil}}', 'true true false'],
    ['0.0', '{{if $n}}a{{else}}b{{end}} {{or $n "default"}} {{not $n}}', 'b default true'],
    ['2', '{{print $n $n}} {{in (parseJSON "[1,2]") $n}} {{in (list 2.0) $n}}', '2 2 true true'],
    [
      '[2.5,3.5,-2.5,2.51,0.5,0.06,1e3]',
      '{{range $n}}{{printf "%.0f " .}}{{end}}',
      '2 4 -2 3 0 0 1000 ',
    ],
  ] as const) {
    for (const roundsNumbers of [false, true])
      assert.equal(await withNumber(number, body, roundsNumbers), expected, body);
  }
  assert.equal(await withNumber('9007199254740993', '{{printf "%.0f" $n}}'), '9007199254740993');
});

test('an error about a number advises something else, which works', async () => {
  for (const [number, failing, advice, advised, roundsNumbers] of [
    ['1.5', 'printf "%d" $n', 'write %v or %s or %q or %.0f', 'printf "%v%s%q%.0f" $n $n $n $n'],
    ['1e7', 'printf "%d" $n', 'write %v or %.0f', 'printf "%v%.0f" $n $n', true],
    ['1e7', 'add 1 $n', 'round it with printf "%.0f"', 'add 1 (printf "%.0f" $n)', true],
    ['1e999999999', 'printf "%d" $n', 'write %v or %s or %q', 'printf "%v" $n'],
    ['null', 'printf "%v" $n', 'give it a default with or', 'printf "%v" (or $n 0)'],
    ['80', 'eq $n "80"', 'or the number with print', 'eq (print $n) "80"'],
    [
      '80',
      'eq $n .port',
      'convert the string with parseInt, or the number with print',
      'eq $n (parseInt .port)',
    ],
    ['true', 'eq $n "true"', 'convert both to text with print', 'eq (print $n) "true"'],
  ] as const) {
    const error = await withNumber(number, `{{${failing}}}`, roundsNumbers).catch(String);
    assert.ok(error.endsWith(advice), error);
    await withNumber(number, `{{${advised}}}`, roundsNumbers);
  }
});

test('arithmetic fails rather than give a wrong or an endless number', async () => {
  const squaring = '{{range 20}}{{$n = multiply $n $n}}{{end}}';
  await assert.rejects(withNumber('10', squaring), /more than 400 digits/);
  await assert.rejects(withNumber('1.5', '{{add 1 $n}}'), /takes whole numbers/);
  await assert.rejects(withNumber('0', '{{divide $n 1}}'), /cannot divide by 0/);
  await assert.rejects(withNumber('0', '{{add 1 "9223372036854775808"}}', true), /64 bits/);
});

const BINARY = { user: 'test', other: '/w==', store: '/u0=', json: '{"a":"/u7v"}', word: 'é' };

test('a function that requires text names the field whose bytes are not', async () => {
  const functions =
    'toJSON,toJSONPretty,toUnescapedJSON,toUnescapedJSONPretty,toYAML,toUpper,toLower,parseJSON,sprig_quote,printf "%q",secret "transit/encrypt/a"';
  for (const [body, field] of [
    ...functions.split(',').map((call) => [`{{.store | base64Decode | ${call}}}`, 'store']),
    ['{{$x := base64Decode .store}}{{dict .user (list $x) | toJSON}}', 'store'],
    ['{{dict (base64Decode .store) 1 | toYAML}}', 'store'],
    ['{{print .user ":" (base64Decode .store) | toJSON}}', 'store'],
    ['{{slice (base64Decode .store) 0 1 | toJSON}}', 'store'],
    ['{{(parseJSON .json).a | base64Decode | toJSON}}', 'json'],
    ['{{slice .word 0 1 | toJSON}}', 'word'],
  ] as [string, string][]) {
    const message = new RegExp(
      `cannot use bytes that aren't UTF-8 text, from the field ${field}: `,
    );
    for (const roundsNumbers of [false, true])
      await assert.rejects(
        bytesOf(body, BINARY, roundsNumbers),
        { name: 'TemplateError', message },
        body,
      );
  }
});

test('any bytes reach a file unchanged, and JSON only if they are text', async () => {
  const unit = fc.constantFrom(
    '00',
    '41',
    '22',
    'c3a9',
    'efbfbd',
    'f09f9880',
    'fe',
    'c3',
    'eda080',
  );
  const isKept = fc.asyncProperty(fc.array(unit, { minLength: 1, maxLength: 5 }), async (hex) => {
    const bytes = Buffer.from(hex.join(''), 'hex');
    const after = (rest: string) =>
      bytesOf(`{{.a | base64Decode ${rest}}}`, { a: bytes.toString('base64') });
    for (const rest of ['', '| printf "%1s"', '| printf "%.99s"', '| splitList "" | join ""'])
      assert.deepEqual(await after(rest), bytes, rest);
    if (isUtf8(bytes)) assert.equal(JSON.parse(String(await after('| toJSON'))), String(bytes));
    else await assert.rejects(after('| toJSON'), /from the field a: /);
  });
  await fc.assert(isKept, { seed: 1, numRuns: 100 });
});

test('a member in Latin-1 fails only the templates that use it', async () => {
  const data = { json: btoa('{"name":"Jos\xe9","user":"ada"}') };
  const member = (name: string) => bytesOf(`{{(base64Decode .json | parseJSON).${name}}}`, data);
  assert.equal(String(await member('user')), 'ada');
  await assert.rejects(member('name'), /aren't UTF-8 text, from the field json/);
});

test('half of a surrogate pair fails only the templates that use it', async () => {
  const data = { json: String.raw`{"cut":"a\ud83d","whole":"\ud83d\ude00"}` };
  assert.equal(String(await bytesOf('{{(parseJSON .json).whole}}', data)), '😀');
  for (const body of ['{{(parseJSON .json).cut}}', '{{parseJSON .json | toJSON}}'])
    await assert.rejects(bytesOf(body, data), /half of a surrogate pair, from the field json/);
  assert.throws(() => parseTemplate(String.raw`{{"\ud83d"}}`), /half of a surrogate pair/);
});
