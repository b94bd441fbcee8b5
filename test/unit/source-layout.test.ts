import assert from 'node:assert/strict';
import { basename, dirname } from 'node:path';
import { test } from 'node:test';
import { sources } from '../support/docs/source-text.ts';

const code = sources('src/**/*.{ts,tsx}');
const readmes = sources('src/**/README.md');

const EXPORT =
  /^export (?:abstract |async )?(?:type|interface|class|function\*?|const|let) (\w+)/gm;

/** Each name that several files have, with those files. Raft is a house of its own, and may repeat the others' names. */
function repeated(namesOf: (path: string, text: string) => readonly string[]): string[] {
  const uses = [...code].flatMap(([path, text]) => {
    const house = path.startsWith('src/raft/') ? 'src/raft' : 'src';
    return [...new Set(namesOf(path, text))].map((name) => ({ key: `${name} in ${house}`, path }));
  });
  assert.ok(uses.length > 100);
  return [...Map.groupBy(uses, ({ key }) => key)]
    .filter(([, same]) => same.length > 1)
    .map(([key, same]) => `${key}: ${same.map(({ path }) => path).join(', ')}`);
}

test('no two source files export the same name', () => {
  const exported = (text: string) => [...text.matchAll(EXPORT)].map(([, name = '']) => name);
  assert.deepEqual(
    repeated((_, text) => exported(text)),
    [],
  );
});

test('no two source files have the same name', () => {
  assert.deepEqual(
    repeated((path) => [basename(path)]),
    [],
  );
});

test('each folder of src has a README that begins with two sentences', () => {
  const folders = new Set(['src', ...[...code.keys()].map(dirname)]);
  const lacking = [...folders].filter((folder) => {
    const body = readmes.get(`${folder}/README.md`)?.replace(/^# .*\n+/, '');
    const [introduction = ''] = body?.split('\n\n') ?? [];
    return introduction.match(/\.(?=\s|$)/g)?.length !== 2;
  });
  assert.deepEqual(lacking, []);
});
