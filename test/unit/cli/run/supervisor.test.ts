import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Supervisor } from '../../../../src/cli/run/supervisor.ts';

for (const [program, expected] of [
  ['missing', /^missing: command not found$/],
  ['login hunter2 && b', /^login …: command not found.*sh -c/],
  ['a|b', /sh -c/],
  ['cd', /sh -c/],
  ['A=hunter2 npm start', /^A=…: command not found.*sh -c/],
  ['A=hunter2', /^A=…: command not found.*-- env /],
] as const) {
  test(`the command ${program} is not found, and its message has no value`, async () => {
    using supervisor = new Supervisor();
    const said: string[] = [];
    const ending = await supervisor.run([program], { PATH: '/none' }, (line) => said.push(line));
    assert.equal(ending, 127);
    assert.match(said.join(), expected);
    assert.doesNotMatch(said.join(), /hunter2/);
  });
}
