import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { fromJSONSchema } from 'zod';

const ROOT = join(import.meta.dirname, '../../../..');
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const schema = fromJSONSchema(JSON.parse(read('docs/configuration.schema.json')));
const problemsOf = (text: string) => schema.safeParse(parse(text)).error?.message;

test("the editors' schema accepts the shipped configurations", () => {
  const files = globSync('deploy/**/kubernetes-vault.yml', { cwd: ROOT });
  assert.ok(files.length >= 3);
  for (const file of files) assert.equal(problemsOf(read(file)), undefined, file);
});

for (const [right, wrong, named] of [
  ['prometheus:', 'promethues:', /promethues/],
  ['watchNamespace:', 'watchNamspace:', /watchNamspace/],
  ['port: 9102', 'port: 91020', /port/],
] as const) {
  test(`the editors' schema refuses ${wrong}`, () => {
    const text = read('deploy/base/kubernetes-vault.yml').replace(right, wrong);
    assert.match(problemsOf(text) ?? '', named);
  });
}
