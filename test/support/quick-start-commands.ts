import { linesOf } from '../../quick-start/steps.ts';
import { up } from '../../quick-start/up.ts';

/** The commands that the quick start's `up --dry-run` prints, except for those that repair an earlier installation. */
export function quickStartCommands(): string {
  return [...up({ kind: 'plain', cli: 'bao' })]
    .filter(({ isRepair }) => !isRepair)
    .flatMap(linesOf)
    .join('\n');
}
