/**
 * Prepares tables for style.css, which never splits a name or a quantity, and shows each row as a card where the columns don't fit.
 * The widths are estimates in pixels, so that the layout needs no script and doesn't move after the page has loaded.
 */

const CELL = /<(t[hd])([^>]*)>(.*?)<\/\1>/gs;
const TAG = /(<!--.*?-->|<[^>]+>)/s;
/** A number with its unit, or anything else between two spaces. */
const WORD =
  /\S*\d (?:[mµn]?s|min|h|[kKMGT]i?B|%|(?:second|minute|hour|day|byte|core)s?)(?![\w-])\S*|\S+/g;

const CODE_CHARACTER = 7.4;
const CODE_PADDING = 12;
const CELL_PADDING = 21;
/** A column of sentences is hard to read if it is narrower than this. */
const PROSE = 180;

export function fitTables(page: string): string {
  return page.replace(/<table[^>]*>(.*?)<\/table>/gs, (_, table: string) => fitTable(table));
}

function fitTable(table: string): string {
  const rows = table
    .split('</tr>')
    .map((row) => [...row.matchAll(CELL)].map(([, , , content = '']) => content));
  const [headers = []] = rows;
  const labels = headers.map((header) => header.split(TAG).filter(isText).join(''));
  const columns = headers.map((_, at) => Math.max(...rows.map((row) => cellWidth(row[at] ?? ''))));
  const width = Math.ceil(sum(columns) + columns.length * CELL_PADDING);

  let cells = 0;
  const fitted = table.replace(CELL, (_, name, attributes, content) => {
    const label = labels[cells++ % labels.length];
    return `<${name}${attributes} data-label="${label}">${withWholeWords(content)}</${name}>`;
  });
  return `<div class="table" style="--table-width:${width}px"><table>${fitted}</table></div>`;
}

/** A browser would break a line after a hyphen, and between a number and its unit. */
function withWholeWords(cell: string): string {
  const whole = (word: string, isCode: boolean): string => {
    if (/^\w{1,20}[.,:;]?$/.test(word)) return word;
    return `<span class="word" style="--word-width:${Math.ceil(wordWidth(word, isCode))}">${word}</span>`;
  };
  return partsOf(cell)
    .map(({ part, isCode }) =>
      isText(part) ? part.replace(WORD, (word) => whole(word, isCode)) : part,
    )
    .join('');
}

function cellWidth(cell: string): number {
  const words: number[] = [];
  let isInWord = false;
  for (const { part, isCode } of partsOf(cell)) {
    if (part === '<br>') isInWord = false;
    if (!isText(part) || part === '') continue;
    for (const { 0: word, index } of part.matchAll(WORD)) {
      // A word can continue after a tag, as a comma does after a name.
      const start = isInWord && index === 0 ? (words.pop() ?? 0) : 0;
      words.push(start + wordWidth(word, isCode));
    }
    isInWord = /\S$/.test(part);
  }
  return Math.max(...words, Math.min(PROSE, sum(words) / 3));
}

function partsOf(cell: string): { part: string; isCode: boolean }[] {
  const parts = cell.split(TAG);
  return parts.map((part, at) => ({ part, isCode: parts[at - 1]?.startsWith('<code') ?? false }));
}

function wordWidth(html: string, isCode: boolean): number {
  const word = html.replace(/&\w+;/g, '_');
  if (isCode) return word.length * CODE_CHARACTER + CODE_PADDING;
  return sum(Array.from(word, letterWidth));
}

function letterWidth(letter: string): number {
  if (/[fijlrt.,:;'/() ]/.test(letter)) return 5.5;
  if (/[mwMW%@…→—]/.test(letter)) return 14;
  return /[a-z]/.test(letter) ? 8.6 : 9.6;
}

function isText(part: string): boolean {
  return !part.startsWith('<');
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, one) => total + one, 0);
}
