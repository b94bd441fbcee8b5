import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { commandsIn, sectionOf } from '../../support/docs/markdown.ts';

const page = readFileSync(
  new URL('../../../docs/how-to/from-external-secrets.md', import.meta.url),
  'utf8',
);
const countIn = (text: string) =>
  commandsIn(text).match(/(?:^|&&) *(?:kube|helm|sh|mkdir|cp)/gm)?.length ?? 0;

for (const tool of ['Helm', 'Flux', 'Argo CD']) {
  test(`a move from an operator takes at most ten commands with ${tool}`, () => {
    const shared = countIn(page) - countIn(sectionOf(page, 'Install the writers'));
    // Without Git, the reader runs the command that setup's script prints. With Git, commits replace that and the deletion.
    const count = shared + countIn(sectionOf(page, `With ${tool}`)) + (tool === 'Helm' ? 1 : -1);
    assert.ok(count > 5 && count <= 10, `${count} commands`);
  });
}
