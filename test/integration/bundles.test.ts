import assert from 'node:assert/strict';
import { isAscii } from 'node:buffer';
import { globSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { InitContainer } from '../support/init/init-container.ts';
import { builtProgram } from '../support/installation/programs.ts';

const MAX_INIT_BYTES = 298_000;

for (const name of ['kubernetes-vault', 'kubernetes-vault-init'] as const) {
  test(`the bundle ${name} runs by itself`, () => {
    const file = builtProgram(name);
    assert.equal(statSync(file).mode & 0o777, 0o755);
    assert.match(readFileSync(file, 'utf8'), /^#!\/usr\/bin\/env (?:-S )?node\b/);
  });
}

const DIST = dirname(builtProgram('kubernetes-vault-init'));
const SECRETS_CODE = /VAULT_SECRETS line|pkiCert/;
const FILES_CODE = /the secrets are written/;
const WRITER_CODE = /wrote a Secret/;

/** The text of a file in dist, and of all files that it imports statically. */
function withStaticImports(file: string, loaded = new Set<string>()): string {
  if (loaded.has(join(file))) return '';
  loaded.add(join(file));
  const code = readFileSync(join(DIST, file), 'utf8');
  const imported = [...code.matchAll(/^(?:import|\} from) .*?"(.+)";$/gm)].map(
    ([, path = '']) => path,
  );
  for (const path of imported) assert.match(path, /^\.\/kubernetes-vault-init\./);
  return code + imported.map((path) => withStaticImports(path, loaded)).join('');
}

test('a pod without secrets loads little code: none for secrets, and no package but the text decoder', () => {
  const code = withStaticImports('kubernetes-vault-init.mjs');
  assert.match(code, /waiting for the controller/);
  assert.ok(code.length <= MAX_INIT_BYTES, `${code.length} bytes`);
  assert.doesNotMatch(code, SECRETS_CODE);
  const packages = code.match(/(?<=^\/\/ .*node_modules\/)(@[\w-]+\/)?[\w-]+/gm);
  assert.deepEqual(new Set(packages), new Set(['@exodus/bytes']));
});

test("a pod with secrets doesn't load the writer, and the writer loads no code for files", () => {
  const code = withStaticImports('kubernetes-vault-init.mjs');
  const onDemand = [...new Set(code.match(/(?<=\b(?:require|import)\(")[^"]*/g))].sort();
  const contents = onDemand
    .map((file) => withStaticImports(file))
    .map((part) => [SECRETS_CODE, FILES_CODE, WRITER_CODE].map((mark) => mark.test(part)));
  assert.deepEqual(contents, [
    [true, true, false],
    [true, false, true],
  ]);
});

test('only the controller has prom-client, in a file that it loads on demand', () => {
  const files = globSync('*.mjs', { cwd: DIST });
  const codeOf = (file: string) => readFileSync(join(DIST, file), 'utf8');
  const withLibrary = files.filter((file) => codeOf(file).includes('node_modules/prom-client/'));
  assert.match(withLibrary.join(), /^kubernetes-vault\.controller-\w+\.mjs$/);
  const references = files.flatMap((file) =>
    Array.from(
      codeOf(file).matchAll(/(\w+\W*)"\.\/kubernetes-vault\.controller-/g),
      ([, syntax]) => ({ file, syntax }),
    ),
  );
  assert.deepEqual(references, [{ file: 'kubernetes-vault.mjs', syntax: 'import(' }]);
});

test('the bundles for Node are ASCII, which V8 keeps in half the memory', () => {
  const files = globSync('*.mjs', { cwd: DIST, exclude: ['*.page.mjs'] });
  assert.ok(files.length > 1);
  for (const file of files) assert.ok(isAscii(readFileSync(join(DIST, file))), file);
});

test('until it listens, the init container loads only the Node modules that it uses', async () => {
  const atExit = 'process.on("exit",()=>console.log("LOADED "+process.moduleLoadList.join()))';
  const preload = `--import=data:text/javascript,${encodeURIComponent(atExit)}`;
  await using container = await InitContainer.listening({ environment: { NODE_OPTIONS: preload } });
  container.signal('SIGTERM');
  await container.ended();
  const loaded = /^LOADED (.*)$/m.exec(container.printed)?.[1]?.split(',') ?? [];
  assert.ok(loaded.some((module) => module.endsWith(' https')));
  const unused = /undici|crypto\/webcrypto$|fs\/promises|readline|blocklist|perf_hooks/;
  const unwanted = loaded.filter((module) => unused.test(module));
  assert.deepEqual(unwanted, []);
});

test('SIGUSR1 opens no debugger in the init container, and does not end it', async () => {
  await using container = await InitContainer.listening();
  container.signal('SIGUSR1');
  assert.equal((await container.post('no push')).kind, 'answered');
  container.signal('SIGTERM');
  assert.equal(await container.ended(), 143);
  assert.doesNotMatch(container.printed, /debugger|inspector/i);
});

test('a core dump of the init container would contain no memory, and so no secret', async () => {
  await using container = await InitContainer.listening();
  assert.equal(readFileSync(`/proc/${container.pid}/coredump_filter`, 'utf8'), '00000000\n');
});
