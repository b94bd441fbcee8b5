import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkImports, parseImportRules } from '../../../tools/lint/imports.ts';

const table = readFileSync(join(import.meta.dirname, '../../../src/README.md'), 'utf8');
const check = (file: string, source: string) => checkImports(parseImportRules(table), file, source);

for (const statement of [
  "import { a } from 'PATH';",
  "import 'PATH';",
  "import type { A } from 'PATH';",
  "export { a } from 'PATH';",
  "export type { A } from 'PATH';",
  "export * from 'PATH';",
  "const load = () => import('PATH');",
  "type A = typeof import('PATH');",
  "const a = require('PATH');",
]) {
  test(`a forbidden import is reported with its line: ${statement}`, () => {
    const source = (path: string) => `// …\n${statement.replace('PATH', path)}`;
    assert.deepEqual(check('wire/a.ts', source('../base/b.ts')), []);
    assert.deepEqual(check('wire/a.ts', source('../kube/b.ts')), [
      'src/wire/a.ts:2: wire/ may not import kube/b.ts (see src/README.md)',
    ]);
  });
}

for (const [file, allowed, forbidden] of [
  ['init/push/a.ts', '../../vault/client/b.ts', '../../secrets/b.ts'],
  ['init/a.ts', 'node:fs', 'yaml'],
  ['config/a.ts', 'yaml', './../kube/b.ts'],
  ['status/page/a.tsx', '../status.ts', '../collect/b.ts'],
  ['raft/gossip/core/a.ts', '../../msgpack/b.ts', '../../../kube/b.ts'],
  ['bin/controller/a.ts', '../../doctor/b.ts', '../../raft/raft.ts'],
  ['bin/controller/election.ts', '../../raft/raft.ts', '../../../test/support/b.ts'],
] as const) {
  test(`${file} may import ${allowed}, but not ${forbidden}`, () => {
    assert.deepEqual(check(file, `import '${allowed}';`), []);
    assert.equal(check(file, `import '${forbidden}';`).length, 1);
  });
}

test('a new folder needs a row in the table', () => {
  assert.match(check('new/a.ts', '').join(), /has no row for this folder/);
});
