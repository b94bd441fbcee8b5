import { spawnSync } from 'node:child_process';
import { pathOfInstalled } from '../../../../tools/servers/cache.ts';

/** With its path, because the command may get another PATH. */
const setpriv = pathOfInstalled('setpriv', process.env) ?? 'setpriv';
const parentDeathSignal = [setpriv, '--pdeathsig', 'KILL', '--'];
let wrapper: readonly string[] | undefined;

/** The arguments that make a command end even if this process is killed by SIGKILL. */
export function dyingWithUs(): readonly string[] {
  wrapper ??= isUsable(parentDeathSignal) ? parentDeathSignal : [];
  return wrapper;
}

function isUsable([program = '', ...args]: readonly string[]): boolean {
  return spawnSync(program, [...args, 'true']).status === 0;
}
