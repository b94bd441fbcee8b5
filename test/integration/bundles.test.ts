import assert from 'node:assert/strict';
import { isAscii } from 'node:buffer';
import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, globSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { Script } from 'node:vm';
import { filesOfScript, SCRIPTS, type ScriptName } from '../../src/bin/init/scripts.ts';
import { InitContainer } from '../support/init/init-container.ts';
import { asInImage } from '../support/init/init-image.ts';
import { builtProgram } from '../support/installation/programs.ts';
import { ScratchFolder } from '../support/real/scratch-folder.ts';

const LARGEST_INIT_BYTES = 200_000;

for (const name of ['kubernetes-vault', 'kubernetes-vault-init'] as const) {
  test(`the bundle ${name} runs by itself`, () => {
    const file = builtProgram(name);
    assert.equal(statSync(file).mode & 0o777, 0o755);
    assert.match(readFileSync(file, 'utf8'), /^#!\/usr\/bin\/env (?:-S )?node\b/);
  });
}

const DIST = dirname(builtProgram('kubernetes-vault-init'));
const sourceOf = (name: ScriptName) => readFileSync(join(DIST, filesOfScript(name).source), 'utf8');

test('a pod without secrets loads little code: none for secrets, and only Node’s modules', () => {
  const code = readFileSync(builtProgram('kubernetes-vault-init'), 'utf8') + sourceOf('token-only');
  assert.ok(code.length <= LARGEST_INIT_BYTES, `${code.length} bytes`);
  assert.doesNotMatch(code, /^import .*|\b(?:require|import)\([^)]*\)/m);
  assert.doesNotMatch(code, /VAULT_SECRETS line|pkiCert/);
});

test('no script imports a module, which would fail only when that line runs', () => {
  for (const name of SCRIPTS)
    assert.doesNotMatch(sourceOf(name), /\bimport\(|__require|import_meta/);
});

test('the bundles of the init container are ASCII, which V8 keeps in half the memory', () => {
  assert.ok(isAscii(readFileSync(builtProgram('kubernetes-vault-init'))));
  for (const name of SCRIPTS) assert.ok(isAscii(Buffer.from(sourceOf(name))), name);
});

/** The arguments with which the program runs each script. Without variables, both exit with 2 and say what is missing. */
const COMMANDS = { 'token-only': [], 'with-secrets': ['check'] };
const EXPLAINS = /^2: .*VAULT_/s;

/** A copy of the init container, with the files of one script. It runs as in its image. */
function copyOfInit(name: ScriptName) {
  const folder = new ScratchFolder('init');
  for (const file of globSync('kubernetes-vault-init.*', { cwd: DIST })) {
    copyFileSync(join(DIST, file), folder.file(file));
  }
  const { source, cache } = filesOfScript(name);
  const command = [folder.file('kubernetes-vault-init.mjs'), ...COMMANDS[name]];
  return {
    folder: folder.path,
    cache: folder.file(cache),
    /** Keeps the length, which is all that V8 compares. */
    replaceSource: (text: string) => folder.write(source, text.padEnd(sourceOf(name).length)),
    run(...options: string[]) {
      const ended = spawnSync(process.execPath, [...options, ...command], {
        env: asInImage(),
        encoding: 'utf8',
      });
      return `${ended.status}: ${ended.stdout}${ended.stderr}`;
    },
  };
}

for (const name of SCRIPTS) {
  test(`the functions of the script ${name} come from its code cache, and not from its source`, () => {
    const init = copyOfInit(name);
    init.replaceSource('');
    assert.match(init.run(), EXPLAINS);
  });

  test(`the script ${name} also runs with a code cache that does not fit, or with none`, () => {
    const init = copyOfInit(name);
    const whole = readFileSync(init.cache);
    for (const content of [new Script('1 + 1').createCachedData(), whole.subarray(0, 9_999), '']) {
      writeFileSync(init.cache, content);
      assert.match(init.run(), EXPLAINS);
    }
    rmSync(init.cache);
    assert.match(init.run(), EXPLAINS);
  });
}

test('another version of Node does not use the code cache, on which it might crash', () => {
  const init = copyOfInit('token-only');
  init.replaceSource('console.log("compiled");');
  const other = 'Object.defineProperty(process, "version", { value: "v24.99.0" })';
  assert.equal(init.run(`--import=data:text/javascript,${other}`), '0: compiled\n');
});

test('a build replaces the code cache of a script that has changed but kept its length', () => {
  const init = copyOfInit('token-only');
  init.replaceSource('console.log("changed");');
  execFileSync(process.execPath, [
    join(import.meta.dirname, '../../tools/code-cache.ts'),
    init.folder,
  ]);
  assert.equal(init.run(), '0: changed\n');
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
