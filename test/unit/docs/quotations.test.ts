/** Compares the words that the long tests quote, by test/support/quoting.ts, with their sources. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import type { quoting } from '../../support/quoting.ts';

const STRING = /'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"/;
const PATTERN = /\/(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/[\\\n])+\/[a-z]*/;
/** The group has the arguments, and is missing if one of them is not a literal. */
const CALL = new RegExp(
  String.raw`\bquoting\((?:((?:${STRING.source}|${PATTERN.source}|[\s,[\]])+)\))?`,
  'g',
);

const read = (path: string) => readFileSync(path, 'utf8');

const TYPESCRIPT_COMMENT = /^ *(\/\/|\/\*|\* ).*/gm;
const SHELL_OR_HELM_COMMENT = /^ *# .*|\{\{-? *\/\*[\s\S]*?\*\//gm;

/** A comment may repeat a message's old words, so comments are left out. Strings that continue on the next line are joined. */
function wordsOf(path: string, source: string): string {
  return source
    .replace(path.endsWith('.ts') ? TYPESCRIPT_COMMENT : SHELL_OR_HELM_COMMENT, '')
    .replace(/['"`] \+\n\s*['"`]/g, '')
    .replace(/\\(?=['"`])/g, '')
    .replace(/\s+/g, ' ');
}

function problemsIn(code: string): string[] {
  return [...code.matchAll(CALL)].flatMap(({ 1: literals, index }) => {
    const line = code.slice(0, index).split('\n').length;
    if (literals === undefined) return `${line}: the arguments of quoting must be literals`;
    const [source, ...parts]: Parameters<typeof quoting> = runInNewContext(`[${literals}]`);
    const paths = [source].flat();
    const texts = paths.map((path) => wordsOf(path, read(path)));
    return parts
      .filter((part) => typeof part === 'string')
      .filter((words) => !texts.some((text) => text.includes(words)))
      .map((words) => `${line}: "${words}" is no longer in ${paths.join(' or ')}`);
  });
}

test('the words that the long tests quote are still in their sources', () => {
  const files = globSync('{e2e,test}/**/*.ts').filter(
    (file) => !file.startsWith('test/unit/') && file !== 'test/support/quoting.ts',
  );
  assert.ok(files.some((file) => read(file).match(CALL)));
  assert.deepEqual(
    files.flatMap((file) => problemsIn(read(file)).map((problem) => `${file}:${problem}`)),
    [],
  );
});
