/** A reporter for `node --test`: the usual report, and then the time that each file took, the slowest first. */
import { relative, resolve } from 'node:path';
import { Readable } from 'node:stream';
import { spec, type TestEvent } from 'node:test/reporters';

// biome-ignore lint/style/noDefaultExport: Node loads a reporter from the default export
export default async function* withFileTimes(events: AsyncIterable<TestEvent>) {
  const seconds = new Map<string, number>();
  let hasFailed = false;
  async function* timed() {
    for await (const event of events) {
      hasFailed ||= event.type === 'test:fail';
      if (event.type === 'test:complete') {
        // The runner reports the process of each file as a test that is named after the file.
        const { name, file, details } = event.data;
        if (resolve(name) === file) seconds.set(relative('.', file), details.duration_ms / 1000);
      }
      yield event;
    }
  }
  yield* Readable.from(timed()).pipe(new spec());
  // People look for the failure at the end of the log.
  if (hasFailed) return;
  yield '\nseconds  file\n';
  for (const [file, time] of [...seconds].sort(([, one], [, other]) => other - one)) {
    yield `${time.toFixed(0).padStart(7)}  ${file}\n`;
  }
}
