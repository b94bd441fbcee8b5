import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { createLog, type LogLevel } from '../../../../src/shared/base/logger.ts';
import { Secret } from '../../../../src/shared/base/secret.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

/** A logger at 2026-01-02T03:04:05.006Z and the lines it wrote. */
function aLogger(level: LogLevel = 'debug') {
  const lines: string[] = [];
  const clock = { ...virtualClock(), wallClock: () => Date.UTC(2026, 0, 2, 3, 4, 5, 6) };
  const logger = createLog(level, clock, (line) => lines.push(line));
  return { logger, lines, read: (): unknown => JSON.parse(lines[0] ?? '') };
}

const LEVELS = ['debug', 'info', 'warn', 'error'] as const;

test('a line is one JSON object with level, RFC 3339 time, fields and message', () => {
  const { logger, lines, read } = aLogger('debug');
  logger.info({ pod: 'shop/web-1', attempt: 2, token: new Secret('hvs.secret') }, 'pushed');
  assert.match(lines.join(), /^[^\n]*\n$/);
  assert.deepEqual(read(), {
    level: 'info',
    time: '2026-01-02T03:04:05.006Z',
    pod: 'shop/web-1',
    attempt: 2,
    token: '[secret]',
    msg: 'pushed',
  });
});

test('a logger writes the lines of its level and above', () => {
  for (const [at, level] of LEVELS.entries()) {
    const { logger, lines } = aLogger(level);
    for (const own of LEVELS) logger[own]({}, 'x');
    const written = lines.map((line) => JSON.parse(line).level);
    assert.deepEqual(written, LEVELS.slice(at));
  }
});

test('S18 a secret prints as [secret], however deeply it is nested', () => {
  const { logger, lines } = aLogger();
  const token = new Secret('hvs.very-secret');
  logger.info({ own: token, token, deep: { list: [token] } }, `minted ${String(token)}`);
  assert.doesNotMatch(lines.join(''), /very-secret/);
  assert.equal(lines.join('').match(/\[secret\]/g)?.length, 4);
});

test('text from outside cannot split a line', () => {
  const { logger, lines } = aLogger();
  logger.error({ said: 'a\n{"level":"info"}\r\u001b[2J' }, 'b\nc');
  assert.equal(lines.join('').split('\n').length, 2);
});

class VaultSaidNo extends Error {
  override readonly name = 'VaultSaidNo';
  readonly body = 'hvs.very-secret';
}

test('S18 an error shows its kind, message and causes, and none of its other properties', () => {
  const { logger, lines, read } = aLogger();
  const reset = Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' });
  logger.error({ error: new VaultSaidNo('mint: 403', { cause: reset }) }, 'cannot mint');
  assert.deepEqual((read() as { error: unknown }).error, {
    type: 'VaultSaidNo',
    message: 'mint: 403',
    cause: { type: 'Error', message: 'socket hang up', code: 'ECONNRESET' },
  });
  assert.doesNotMatch(lines.join(''), /very-secret/);
});

test('an unexpected error shows its stack', () => {
  const { logger, read } = aLogger();
  logger.error({ error: new TypeError('x is undefined') }, 'fault');
  const { error } = read() as { error: { stack: string } };
  assert.match(error.stack, /TypeError: x is undefined\n\s+at .*logger\.test\.ts/);
});

test('a circular chain of causes ends', () => {
  const { logger, lines } = aLogger();
  const first = new VaultSaidNo('first');
  first.cause = new VaultSaidNo('second', { cause: first });
  logger.error({ error: first }, 'ring');
  assert.equal(lines.length, 1);
});

test('a thrown value that is not an Error is logged', () => {
  const { logger, read } = aLogger();
  logger.error({ error: 'just text' }, 'odd');
  assert.equal((read() as { error: unknown }).error, 'just text');
});

const source = (path: string) =>
  JSON.stringify(import.meta.resolve(`../../../../src/shared/${path}`));
const LOG_AND_EXIT = `
  import { standardOutput } from ${source('telemetry/standard-output.ts')};
  const write = standardOutput();
  for (let n = 0; n < 2_000; n += 1) write('x'.repeat(400));
  process.exit(0);
`;
const ARGS = ['--input-type=module', '--eval', LOG_AND_EXIT];

test('no line is lost when the process exits at once', () => {
  assert.equal(execFileSync(process.execPath, ARGS).length, 800_000);
});

test('the process goes on when the reader of its log has left', async () => {
  const child = spawn(process.execPath, ARGS);
  child.stdout.destroy();
  assert.deepEqual(await once(child, 'exit'), [0, null]);
});
