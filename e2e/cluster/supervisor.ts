import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { heldFile, pidFile } from './control.ts';
import { inNode, logOf, type Node } from './layout.ts';
import { type Program, searchPath } from './programs.ts';

const RESTART_AFTER_MS = 500;

/** Runs a program, and restarts it whenever it ends, like a machine's init. See `control.ts`. */
export function supervise(node: Node, program: Program): void {
  mkdirSync(inNode(node, 'pids'), { recursive: true });
  mkdirSync(inNode(node, 'held'), { recursive: true });
  keepRunning(node, program).catch((error) => {
    throw new Error(`${program.name} cannot be started`, { cause: error });
  });
}

async function keepRunning(node: Node, program: Program): Promise<never> {
  for (;;) {
    const child = start(node, program);
    writeFileSync(pidFile(node, program.name), String(child.pid));
    await once(child, 'exit');
    console.log(`${program.name} ended: ${child.signalCode ?? child.exitCode}`);
    do await sleep(RESTART_AFTER_MS);
    while (existsSync(heldFile(node, program.name)));
  }
}

function start(node: Node, { name, args }: Program): ChildProcess {
  const log = openSync(logOf(node, name), 'a');
  const env = { PATH: searchPath(), HOME: inNode(node), GOGC: process.env['GOGC'] };
  const child = spawn(findBinary(name), args, {
    cwd: inNode(node),
    env,
    stdio: ['ignore', log, log],
  });
  closeSync(log);
  return child;
}
