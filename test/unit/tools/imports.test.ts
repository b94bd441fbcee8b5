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
    assert.deepEqual(check('shared/wire/a.ts', source('../base/b.ts')), []);
    assert.deepEqual(check('shared/wire/a.ts', source('../kube/b.ts')), [
      'src/shared/wire/a.ts:2: shared/wire/ may not import shared/kube/b.ts (see src/README.md)',
    ]);
  });
}

for (const [file, allowed, forbidden] of [
  ['pod/login/a.ts', '../../shared/vault/client/b.ts', '../secrets/b.ts'],
  ['pod/a.ts', 'node:fs', 'yaml'],
  ['shared/base/user-text.ts', '@exodus/bytes/encoding-lite.js', 'yaml'],
  ['shared/config/a.ts', 'yaml', './../kube/b.ts'],
  ['controller/status/page/a.tsx', '../status.ts', '../collect/b.ts'],
  ['controller/raft/gossip/a.ts', '../msgpack/b.ts', '../../../shared/kube/b.ts'],
  ['bin/controller/a.ts', '../../cli/doctor/b.ts', '../../controller/raft/raft.ts'],
  ['bin/controller/election.ts', '../../controller/raft/raft.ts', '../../../test/support/b.ts'],
] as const) {
  test(`${file} may import ${allowed}, but not ${forbidden}`, () => {
    assert.deepEqual(check(file, `import '${allowed}';`), []);
    assert.equal(check(file, `import '${forbidden}';`).length, 1);
  });
}

test('a new folder needs a row in the table', () => {
  assert.match(check('new/a.ts', '').join(), /has no row for this folder/);
});
