import type { Figure, Line, Spread, Target } from './figure.ts';

const HEAD = ['', 'kubernetes-vault', 'floor', 'ratio', 'target', ''];
/** The floor's own, and the ratio to it. */
const FLOOR_COLUMNS = [2, 3];
const TARGET_COLUMNS = [4, 5];
const VERDICT: Readonly<Record<Line['verdict'], string>> = {
  met: 'met',
  missed: '**missed**',
  wrong: '**wrong**',
  none: '',
};

/** The lines as a Markdown table. */
export function table(lines: readonly Line[], beside: string | undefined): string {
  if (beside !== undefined) return tableOfVersions(lines, beside);
  const besideEachOther = lines.some(({ figure }) => figure.program !== undefined);
  return besideEachOther ? tableOfPrograms(lines) : tableWithFloor(lines);
}

/** Without targets, because some of them refer to the floor. */
function tableOfVersions(lines: readonly Line[], other: string): string {
  const rows = lines.map(({ figure, floor, ours, ratio }) => [
    [figure.label, figure.program ?? []].flat().join(': '),
    spreadText(ours, figure),
    spreadText(floor, figure),
    ratioText(ratio),
  ]);
  return aligned([['', 'this version', other, 'ratio'], ...rows]);
}

/** A column for each program, and a row for each label. */
function tableOfPrograms(lines: readonly Line[]): string {
  const programs = [...new Set(lines.map(({ figure }) => figure.program ?? ''))];
  const rows = Map.groupBy(lines, ({ figure }) => figure.label);
  const cells = [...rows].map(([label, row]) => [
    label,
    ...programs.map((program) => {
      const line = row.find(({ figure }) => figure.program === program);
      return line === undefined ? '–' : withVerdict(line);
    }),
  ]);
  return aligned([['', ...programs], ...cells]);
}

function withVerdict({ figure, ours, verdict }: Line): string {
  const value = spreadText(ours, figure);
  if (figure.target === undefined) return value;
  return `${value}; target ${targetText(figure.target, figure)}: ${VERDICT[verdict]}`;
}

function tableWithFloor(lines: readonly Line[]): string {
  const hasFloor = lines.some(({ floor }) => floor !== undefined);
  const hasTarget = lines.some(({ figure }) => figure.target !== undefined);
  const rows = lines.map(({ figure, floor, ours, ratio, verdict }) => [
    figure.label,
    spreadText(ours, figure),
    spreadText(floor, figure),
    figure.target?.kind === 'zero' ? '' : ratioText(ratio),
    targetText(figure.target, figure),
    VERDICT[verdict],
  ]);
  const hidden = [...(hasFloor ? [] : FLOOR_COLUMNS), ...(hasTarget ? [] : TARGET_COLUMNS)];
  return aligned([HEAD, ...rows].map((row) => row.filter((_, column) => !hidden.includes(column))));
}

/** Columns of one width, so that the table reads well in a terminal, too. */
function aligned(all: readonly (readonly string[])[]): string {
  const widths = (all[0] ?? []).map((_, column) =>
    Math.max(3, ...all.map((row) => (row[column] ?? '').length)),
  );
  const line = (cells: readonly string[]) =>
    `| ${widths.map((width, column) => (cells[column] ?? '').padEnd(width)).join(' | ')} |`;
  const rule = `|${widths.map((width) => '-'.repeat(width + 2)).join('|')}|`;
  const [head = [], ...body] = all;
  return [line(head), rule, ...body.map(line)].join('\n');
}

/** Three digits that matter, which is more than most runs agree on. */
export function number(value: number): string {
  const size = Math.abs(value);
  if (Number.isInteger(value)) return String(value);
  return value.toFixed(size >= 100 ? 0 : size >= 10 ? 1 : 2);
}

function spreadText(spread: Spread | undefined, { unit }: Figure): string {
  if (spread === undefined || Number.isNaN(spread.value)) return '–';
  const noun = spread.value === 1 ? unit.replace(/^(pod|request|restart|trip)s$/, '$1') : unit;
  return `${number(spread.value)} ${noun}${rangeText(spread)}`;
}

function rangeText({ least, most }: Spread): string {
  return least === most ? '' : ` (${number(least)} to ${number(most)})`;
}

function ratioText(ratio: Spread | undefined): string {
  return ratio === undefined ? '–' : `${ratio.value.toFixed(2)}×${rangeText(ratio)}`;
}

function targetText(target: Target | undefined, { unit }: Figure): string {
  if (target === undefined) return '';
  if (target.kind === 'zero') return `0 ${unit}`;
  const inEach = target.kind === 'every-run' ? ' in every run' : '';
  return `≤ ${target.atMost} ${unit}${inEach}`;
}
