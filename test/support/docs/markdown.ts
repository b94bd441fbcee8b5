/** A page's fenced blocks of that language, each without its fences. */
export function blocksIn(page: string, language: string): string[] {
  const fence = new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\`$`, 'gm');
  return [...page.matchAll(fence)].map(([, inside = '']) => inside);
}

/**
 * A page's text below that heading, up to the next one of its level or above.
 * @throws Error if the page has no such heading
 */
export function sectionOf(page: string, heading: string): string {
  const lines = page.split('\n');
  const levels = levelsOf(lines);
  const start = lines.findIndex((line, at) => levels[at] && line.replace(/^#+ /, '') === heading);
  if (start < 0) throw new Error(`there is no heading "${heading}"`);
  const isOver = (level: number, at: number) =>
    at > start && level && level <= (levels[start] ?? 0);
  const end = levels.findIndex(isOver);
  return lines.slice(start + 1, end < 0 ? undefined : end).join('\n');
}

/** The heading level of each line. 0 if it is no heading, as in code blocks. */
function levelsOf(lines: readonly string[]): number[] {
  let isInBlock = false;
  return lines.map((line) => {
    if (line.startsWith('```')) isInBlock = !isInBlock;
    return isInBlock ? 0 : (/^(#+) /.exec(line)?.[1]?.length ?? 0);
  });
}

/** The shell commands of a page, in their order. */
export function commandsIn(page: string): string {
  return blocksIn(page, 'sh').join('');
}

/** The shell blocks inside the items of a numbered list. */
export function commandsOfSteps(page: string): string[] {
  return blocksIn(page.replace(/^ {3}/gm, ''), 'sh');
}

/** The blocks of YAML and SQL whose first line is a comment with a file's name, by that name. */
export function filesIn(page: string): Map<string, string> {
  const files = new Map<string, string>();
  for (const block of [...blocksIn(page, 'yaml'), ...blocksIn(page, 'sql')]) {
    const [, name] = /^(?:#|--) (\S+)\n/.exec(block) ?? [];
    if (name) files.set(name, block);
  }
  return files;
}
