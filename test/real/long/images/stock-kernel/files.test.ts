import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { runInGuest } from './guest.ts';

test("the file tests and a sidecar pass on Debian's kernel, with its settings", {
  skip: process.arch !== 'x64' && "the guest runs this machine's Node, and is an x86 machine",
}, (context) => {
  const output = runInGuest(join(import.meta.dirname, 'in-guest.ts'));
  assert.ok(/^exit code 0$/m.test(output), output);
  assert.match(output, /skipped 0$/m);
  context.diagnostic(`in the guest: ${/pass \d+/.exec(output)?.[0]}`);
});
