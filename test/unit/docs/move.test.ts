import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { commandsIn, sectionOf } from '../../support/docs/markdown.ts';

const read = (name: string) =>
  readFileSync(new URL(`../../../docs/how-to/${name}.md`, import.meta.url), 'utf8');
const countIn = (text: string) =>
  commandsIn(text).match(/(?:^|&&) *(?:kube|helm|sh|mkdir|cp)/gm)?.length ?? 0;
const page = read('from-external-secrets');
const withHelm = countIn(page) - countIn(sectionOf(page, 'Remove the operator'));

for (const [tool, count] of Object.entries({
  // The reader also runs the command that the script of `setup` prints.
  Helm: withHelm + 1,
  // Commits replace the Helm command and the deletion.
  Flux: withHelm - 2 + countIn(sectionOf(read('writers-from-git'), 'With Flux')),
  'Argo CD': withHelm - 2 + countIn(sectionOf(read('writers-from-git'), 'With Argo CD')),
})) {
  test(`a move from an operator takes at most ten commands with ${tool}`, () => {
    assert.ok(count > 5 && count <= 10, `${count} commands`);
  });
}
