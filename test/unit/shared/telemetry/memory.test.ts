import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { renderStatus } from '../../../../src/cli/status/terminal.ts';
import { MemoryMonitor } from '../../../../src/shared/telemetry/memory-monitor.ts';
import { createMetrics } from '../../../../src/shared/telemetry/metrics/metrics.ts';
import { type MemoryUse, measureMemory } from '../../../../src/shared/telemetry/process-memory.ts';
import { aStatus } from '../../../support/status.ts';
import { recordedLog } from '../../../support/telemetry/recorded-log.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const MIB = 2 ** 20;
const USAGE = { residentBytes: () => 0, cpuSeconds: () => 0, openFiles: () => 0, startedAt: 0 };

function monitoring(kind: MemoryUse['kind']) {
  const clock = virtualClock();
  const log = recordedLog(clock);
  const metrics = createMetrics({ version: '', runtime: '' }, USAGE);
  const use = { kind, usedBytes: 50 * MIB, limitBytes: 256 * MIB };
  const monitor = new MemoryMonitor({
    clock,
    logger: log.logger,
    metrics,
    readMemory: () => [use],
  });
  return {
    log,
    metrics,
    uses(mebibytes: number, seconds: number) {
      use.usedBytes = mebibytes * MIB;
      for (let second = 0; second < seconds; second += 1) clock.advance(1_000);
    },
    printed() {
      const controllers = aStatus('a').controllers.map((one) => ({
        ...one,
        memory: monitor.states(),
      }));
      return renderStatus(aStatus('a', 'a', { controllers }), {
        isFiltered: false,
        colours: false,
      });
    },
  };
}

for (const [kind, remedy] of [
  ['container', /→ raise resources.limits.memory to 512Mi/],
  ['heap', /→ .*--max-old-space-size=512 .* 768Mi/],
] as const) {
  test(`a controller near the limit of its ${kind} warns once, and says when that is over`, async () => {
    const { log, metrics, uses, printed } = monitoring(kind);
    for (const mebibytes of [185, 175, 185]) uses(mebibytes, 60);
    assert.match(log.lines.join('\n'), /^warn: .*uses 185 of its \w+'s 256 MiB.*$/);
    assert.match(printed(), /^! The leader is low on memory.*! a {2}leader, low on memory/s);
    assert.match(printed(), remedy);
    assert.ok((await metrics.expose()).includes(`limit_bytes{kind="${kind}"} ${256 * MIB}`));
    uses(150, 15);
    assert.match(log.lines[1] ?? '', /^info: .*enough memory/);
    assert.match(printed(), /^✓/);
  });
}

test('short peaks raise no warning', () => {
  const { log, uses } = monitoring('container');
  for (const mebibytes of [250, 170, 250]) uses(mebibytes, 45);
  assert.deepEqual(log.lines, []);
});

test('a container counts only if it has a limit, and without the pages of files', (context) => {
  const read = measureMemory();
  const { mock } = context.mock.method(process, 'constrainedMemory');
  const withLimit = (bytes: number) => {
    mock.mockImplementation(() => bytes);
    return read().find(({ kind }) => kind === 'container');
  };
  assert.deepEqual([0, 2 ** 64].map(withLimit), [undefined, undefined]);
  const { usedBytes, limitBytes } = withLimit(256 * MIB) ?? assert.fail();
  assert.equal(limitBytes, 256 * MIB);
  assert.ok(usedBytes > MIB && usedBytes < process.memoryUsage.rss() - 5 * MIB);
});

test('the heap counts without its garbage, against the limit in NODE_OPTIONS', () => {
  const program = `
    import { setImmediate } from 'node:timers/promises';
    import { measureMemory } from '${import.meta.resolve('../../../../src/shared/telemetry/process-memory.ts')}';
    const read = measureMemory();
    const heap = () => read().at(-1);
    const allocate40MB = () => new Array(5e6).fill(0.5);
    globalThis.kept = [];
    for (const bytes of [40e6, 80e6]) {
      kept.push(allocate40MB());
      gc();
      while (heap().usedBytes < bytes) await setImmediate();
    }
    allocate40MB();
    console.log(JSON.stringify(heap()));`;
  const flags = ['--expose-gc', '--max-semi-space-size=1', '--input-type=module'];
  const env = { NODE_OPTIONS: '--max-old-space-size=200' };
  const output = execFileSync(process.execPath, [...flags, '-e', program], {
    env,
    timeout: 60_000,
  });
  const { usedBytes, limitBytes } = JSON.parse(String(output));
  assert.ok(usedBytes < 110e6, String(output));
  assert.ok(limitBytes >= 200 * MIB && limitBytes < 210 * MIB, String(output));
});
