import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  parseTemplate,
  renderTemplate,
  TemplateError,
} from '../../../../../src/pod/secrets/template/template.ts';
import { CASES, inData } from '../../../../support/secrets/template-cases.ts';
import { seededRandom } from '../../../../support/seeded-random.ts';

/**
 * `FUZZ=100000 SEED=7 tools/node --test test/unit/pod/secrets/template/fuzz.slow.test.ts` runs more templates, or
 * others.
 */
const TEMPLATES = Number(process.env['FUZZ'] ?? 2_000);
const random = seededRandom(Number(process.env['SEED'] ?? 1));

function pick<T>(items: readonly [T, ...T[]]): T {
  return items[Math.floor(random() * items.length)] ?? items[0];
}

interface Sample {
  readonly source: string;
  readonly text: string;
}

/** A template that is built together with its expected text. */
function sample(depth: number): Sample {
  const parts = Array.from({ length: 1 + Math.floor(3 * random()) }, () => part(depth));
  return {
    source: parts.map(({ source }) => source).join(''),
    text: parts.map(({ text }) => text).join(''),
  };
}

function part(depth: number): Sample {
  const word = pick(['', 'a', '}} {{', 'é\n"', "it's", '\\n', '/* */', '{{end}}', '😀 ']);
  const quoted = JSON.stringify(word);
  const leaves: [() => Sample, ...(() => Sample)[]] = [
    () => ({ source: ' } { ', text: ' } { ' }),
    () => ({ source: `{{${quoted}}}`, text: word }),
    () => ({ source: `a \n{{- ${quoted} -}} \t\n b`, text: `a${word}b` }),
    () => ({ source: `{{/* ${word.replace('*/', '')} */}}`, text: '' }),
    () => ({ source: `{{$x := ${quoted}}}{{$x = print $x "y"}}{{ $x }}`, text: `${word}y` }),
    () => ({ source: `{{(print ${quoted} 1) | printf "%s%s" "z"}}`, text: `z${word}1` }),
  ];
  if (depth === 0) return pick(leaves)();
  const [inner, other] = [sample(depth - 1), sample(depth - 1)];
  return pick<() => Sample>([
    ...leaves,
    () => ({
      source: `{{if eq 1 1}}${inner.source}{{else}}${other.source}{{end}}`,
      text: inner.text,
    }),
    () => ({
      source: `{{if false}}${other.source}{{else if true}}${inner.source}{{end}}`,
      text: inner.text,
    }),
    () => ({
      source: `{{with ""}}${other.source}{{else}}${inner.source}{{end}}`,
      text: inner.text,
    }),
    () => ({
      source: `{{range $i, $v := split "," "a,b"}}${inner.source}{{$i}}{{$v}}{{end}}`,
      text: `${inner.text}0a${inner.text}1b`,
    }),
  ])();
}

test(`${TEMPLATES} random templates are rendered as expected`, async () => {
  for (let count = 0; count < TEMPLATES; count += 1) {
    const { source, text } = sample(3);
    const rendered = await renderTemplate(parseTemplate(source), () => assert.fail('no secrets'));
    assert.equal(rendered.toString(), text, source);
  }
});

const SECRET = 'hvs.secret';
const SOURCES = Object.values(CASES).flatMap((cases) => cases.map(([source]) => source));

/** Removes a piece, or inserts one from another place. */
function damaged(source: string): string {
  const at = Math.floor(random() * source.length);
  const length = Math.floor(8 * random());
  const other = pick(SOURCES as [string, ...string[]]);
  const from = Math.floor(random() * other.length);
  const piece = other.slice(from, from + Math.floor(12 * random()));
  return source.slice(0, at) + piece + source.slice(at + length);
}

test(`${TEMPLATES} damaged templates are rendered or refused, and no error shows a secret`, async () => {
  const data = { user: SECRET, password: SECRET, list: [SECRET], map: { [SECRET]: SECRET } };
  const answer = { data: { ...data, data: { ...data, json: `{"a":"${SECRET}"`, port: 5432 } } };
  let refused = 0;
  for (let count = 0; count < TEMPLATES; count += 1) {
    const source = damaged(inData(pick(SOURCES as [string, ...string[]])));
    try {
      await renderTemplate(parseTemplate(source), async () => answer);
    } catch (error) {
      assert.ok(error instanceof TemplateError, source);
      const [row = 0, column = 0] =
        /^line (\d+), column (\d+):/.exec(error.message)?.slice(1).map(Number) ?? [];
      const line = source.split('\n')[row - 1] ?? assert.fail(`no such line: ${source}`);
      assert.ok(column >= 1 && column <= line.length + 1, source);
      assert.ok(!error.message.includes(SECRET), error.message);
      refused += 1;
    }
  }
  assert.ok(refused > TEMPLATES / 10 && refused < TEMPLATES, `${refused} were refused`);
});
