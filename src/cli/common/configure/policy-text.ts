/** The text of a stored policy. The rules above its marker are generated, and those below it are the user's. */
import { type Marks, POLICY_MARKER } from '../access/marks.ts';
import { linesOf } from './change.ts';

function markerIn(lines: readonly string[]): number {
  return lines.findIndex((line) => line.startsWith(POLICY_MARKER));
}

export function hasMarker(policy: string): boolean {
  return markerIn(linesOf(policy)) !== -1;
}

export function textBelowMarker(policy: string | undefined): string {
  const lines = linesOf(policy);
  return lines.slice(markerIn(lines) + 1).join('\n');
}

/** The marker, and the user's rules below it. */
export function fromMarker(policy: string): string {
  const lines = linesOf(policy);
  return lines.slice(markerIn(lines)).join('\n');
}

export function rulesAboveMarker(policy: string | undefined): string[] {
  const lines = linesOf(policy);
  return rulesIn(lines.slice(0, markerIn(lines)).join('\n'));
}

/** The rules between two generated comments. */
export function rulesBetween({ begin, end }: Marks, policy: string | undefined): string[] {
  const lines = linesOf(policy);
  const [from, to] = [lines.findIndex((line) => line.startsWith(begin)), lines.indexOf(end)];
  return from === -1 || to < from ? [] : rulesIn(lines.slice(from, to).join('\n'));
}

/**
 * Returns each rule on one line, without comments, however `vault policy fmt` or an editor has laid it out. Unlike
 * `parsePolicy`, this keeps every attribute, and the words in which the user will recognize the rule.
 */
export function rulesIn(policy: string | undefined): string[] {
  const rules: string[][] = [[]];
  let depth = 0;
  for (const written of linesOf(policy)) {
    const line = written.replace(/(?:^|[ \t])(?:#|\/\/).*/, '').trim();
    rules.at(-1)?.push(line);
    depth += line.split('{').length - line.split('}').length;
    if (depth === 0 && line.endsWith('}')) rules.push([]);
  }
  return rules
    .map((lines) => lines.join(' ').replace(/\s+/g, ' ').trim())
    .map((rule) =>
      rule
        .replace(/ ?= ?/g, ' = ')
        .replaceAll('[ ', '[')
        .replace(/,? ?\]/g, ']'),
    )
    .filter(Boolean);
}

export function pathOf(rule: string): string {
  return rule.split('"')[1] ?? '';
}
