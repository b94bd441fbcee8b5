/** A short command's time goes into loading code: about 1 ms for each file, and 50 ms for each MB. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

const COMMAND = join(import.meta.dirname, '../../../dist/command.mjs');
const REPORT_LOADS = `process.getBuiltinModule('module').registerHooks({
  load(url, context, next) {
    if (url.startsWith('file:')) console.error('LOADED', url);
    return next(url, context);
  },
})`;

function runWith(preload: string, args: readonly string[]) {
  const flag = `--import=data:text/javascript,${encodeURIComponent(preload)}`;
  const options = { env: { PATH: '/nonexistent' }, encoding: 'utf8' } as const;
  return spawnSync(process.execPath, [flag, COMMAND, ...args], options);
}

/** None of them finds what it needs, so each ends as soon as its code has been loaded. */
const LIMITS: readonly (readonly [args: string[], kilobytes: number, output: RegExp])[] = [
  [['version'], 160, /^\d+\.\d+/],
  [['__complete', '--', 'kubernetes-vault check --str'], 160, /^--strict\t/m],
  [['__complete', '--', 'kubernetes-vault apply --reg'], 220, /^--registry\t/m],
  [['__complete', '--', 'kubernetes-vault --context '], 340, /^words$/m],
  [['status'], 220, /kubectl/],
  [['check', 'missing.yaml'], 1_550, /not checked/],
  [['run', 'missing.yaml', '--', 'true'], 1_550, /not started/],
  [['--config', COMMAND], 1_400, /command\.mjs:\d+/],
];

for (const [args, kilobytes, output] of LIMITS) {
  test(`${args.join(' ').replace(COMMAND, 'FILE')} loads at most ${kilobytes} kB, in few files`, () => {
    const { stdout, stderr } = runWith(REPORT_LOADS, args);
    assert.match(stdout + stderr.replace(/^LOADED .*\n/gm, ''), output);
    const files = stderr.match(/(?<=^LOADED ).*/gm) ?? [];
    const bytes = files.reduce((sum, url) => sum + statSync(new URL(url)).size, 0);
    assert.ok(bytes <= kilobytes * 1_000, `${bytes} bytes`);
    assert.ok(files.length > 1 && files.length <= 8, files.join('\n'));
  });
}

test("status doesn't load Node's modules for TLS, which take a quarter of a bare Node's start", () => {
  const atExit = 'process.on("exit", () => console.log(process.moduleLoadList.join("\\n")))';
  const { stdout } = runWith(atExit, ['status']);
  assert.match(stdout, /^NativeModule http$/m);
  assert.doesNotMatch(stdout, /^NativeModule (tls|crypto)$/m);
});
