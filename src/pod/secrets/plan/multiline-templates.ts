/** Finds templates that span several lines of a list, so that each causes one error instead of one for every line. */
import { scan } from '../template/scan.ts';
import { TemplateProblem } from '../template/values.ts';

/** Matches `NAME =` and `NAME = |`, whose template begins on the next line. */
const NAME_ONLY = /^[^=#]+=\s*(?:[|>]-?\s*)?$/;

/** Maps the index of each such template's first line to that of its last. No valid line begins one. */
export function multilineTemplates(lines: readonly string[]): Map<number, number> {
  const spans = new Map<number, number>();
  let [first, depth] = [0, 0];
  for (const [index, line] of lines.entries()) {
    if (line.trimStart().startsWith('#')) continue;
    if (depth === 0) {
      const followsName =
        line.trimStart().startsWith('{{') && NAME_ONLY.test(lines[index - 1] ?? '');
      first = followsName ? index - 1 : index;
    }
    depth = Math.max(0, depth + blocksOpenedBy(line));
    if (depth === 0 && index > first) spans.set(first, index);
  }
  return spans;
}

/** Negative if the line ends more blocks than it opens. */
function blocksOpenedBy(line: string): number {
  try {
    const keywords = scan(line, { left: '{{', right: '}}' }).map((piece) =>
      typeof piece === 'string' ? '' : (piece.tokens[0]?.text ?? ''),
    );
    const countOf = (...words: string[]) => keywords.filter((one) => words.includes(one)).length;
    return countOf('if', 'range', 'with') - countOf('end');
  } catch (error) {
    if (error instanceof TemplateProblem) return 0;
    throw error;
  }
}
