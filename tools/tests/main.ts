/** Runs the suites of table.ts for the Makefile, whose help lists the variables. Usage: main.ts test | ci | long | parts */
import { Failure } from '../servers/failure.ts';
import { type Command, PARTS, plan } from './plan.ts';
import { runSteps } from './run.ts';

const [goal] = process.argv.slice(2);
const print = (text: string): void => void process.stdout.write(text);

// Without a handler, a signal would leave the steps in the background running.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
  process.once(signal, () => process.exit(1));

try {
  if (goal === 'parts') console.log(PARTS.join(' '));
  else if (goal === 'test' || goal === 'ci' || goal === 'long') {
    const steps = plan(goal, process.env);
    // Steps and tests run make too, where these would mean something else.
    for (const name of ['FILES', 'ALL', 'PART', 'FEATURE', 'WITHOUT', 'MAKEFLAGS'])
      delete process.env[name];
    if (process.env['DRY_RUN'])
      for (const { name, commands } of steps) print(`== ${name}\n${commands.map(lineOf).join('')}`);
    else if (!(await runSteps(steps, { keepsGoing: goal === 'long', print }))) process.exitCode = 1;
  } else throw new Failure('the first argument must be test, ci, long or parts');
} catch (error) {
  if (!(error instanceof Failure)) throw error;
  console.error(`tests: ${error.message}`);
  process.exitCode = 2;
}

function lineOf({ words, env = {} }: Command): string {
  return `${[...Object.entries(env).map((pair) => pair.join('=')), ...words].join(' ')}\n`;
}
