import { linesOf } from '../../quick-start/steps.ts';
import { up } from '../../quick-start/up.ts';
import { replacePart } from './replace-part.ts';

/** The guide to the quick start, with the program's steps as commands to type. */
export function withSteps(page: string): string {
  const parts = [...up({ kind: 'plain', cli: 'bao' })]
    .filter(({ isRepair }) => !isRepair)
    .map((step) => [`# ${step.title}`, ...linesOf(step)].join('\n'));
  return replacePart(page, 'by hand', `\`\`\`sh\n${parts.join('\n\n')}\n\`\`\``);
}
