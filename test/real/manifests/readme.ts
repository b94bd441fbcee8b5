import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { blocksIn, commandsIn, sectionOf } from '../../support/docs/markdown.ts';
import { execute } from '../../support/execute.ts';
import { findBinary } from '../../support/real/process/binaries.ts';
import { DEPLOY, type Overlay } from './kubectl.ts';

/** Replacements in a README's commands. */
export type Instead = ReadonlyMap<string, string>;

/** In a test, Vault's CLI runs without a pod, and no pod ever starts. */
const KUBECTL = `kubectl() {
  case "$1" in
    exec) while [ "$1" != -- ]; do shift; done; shift 2; "$OPENBAO" "$@" ;;
    rollout) ;;
    *) "$KUBECTL" "$@" ;;
  esac
}`;

const GUIDE = new URL('../../../docs/guide/quick-start.md', import.meta.url);

/** The quick start's commands are in its guide, those of the other overlays in their READMEs. */
function commandsOf(overlay: Overlay): string {
  if (overlay !== 'quick-start') {
    return commandsIn(readFileSync(join(DEPLOY, overlay, 'README.md'), 'utf8'));
  }
  const [commands = ''] = blocksIn(sectionOf(readFileSync(GUIDE, 'utf8'), 'By hand'), 'sh');
  return commands;
}

/**
 * Runs all commands that set up an overlay, in a copy of deploy/ in `folder`.
 * @throws Error with the output if a command fails, or if a text in `instead` is in none of them
 */
export async function carryOut(
  overlay: Overlay,
  folder: string,
  environment: Readonly<Record<string, string>>,
  instead: Instead,
): Promise<void> {
  cpSync(DEPLOY, join(folder, 'deploy'), { recursive: true });
  const script = [...instead].reduce(replaced, commandsOf(overlay));
  const servers = { KUBECTL: findBinary('kubectl'), OPENBAO: findBinary('openbao') };
  const env = { PATH: '/usr/bin:/bin', HOME: folder, ...servers, ...environment };
  const bash = ['-euo', 'pipefail', '-c', `${KUBECTL}\n${script}`];
  await execute('bash', bash, { cwd: folder, env });
}

/** @throws Error if the text to replace is missing */
export function replaced(text: string, [from, to]: readonly string[]): string {
  if (from === undefined || to === undefined || !text.includes(from)) {
    throw new Error(`nothing is ${from}`);
  }
  return text.replaceAll(from, to);
}
