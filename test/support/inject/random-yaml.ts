import type { Random } from '../../../src/shared/base/clock.ts';
import { pick } from '../seeded-random.ts';

const WORDS =
  `. E3 e+3 = ~ null Null nULL y N yes oN Off TRUE 0400 0o17 08 0X1F 0x_f 0b101 0b-1 -0b11 1_000 1e3 1493e89
  1e999 .5 ._5 .5_5 +.5 -. 1. 1.10 12:30 1:2:3.4 2026-01-02 2026-1-2t3:4:5Z 9007199254740993 -9223372036854775809
  18446744073709551616 0xFFFFFFFFFFFFFFFFF 1.2.3 100m 1Gi $(A) a#b é😀 __proto__ toString 1000000.5 0.00001`.split(
    /\s+/,
  );
const PIECES = Array.from('00112789__..++--eExXob:a');
const CHARACTERS = Array.from(`ab1 :#-'"\\{}[],&*!|>%@é😀\t\n\n  \r\0\x7f\x85\xa0\u2028\ufeff`);

/** Writes YAML in the many ways that people and tools do. kubectl accepts all of it. */
export class RandomYaml {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  one<T>(...choices: readonly T[]): T {
    return pick(choices, this.#random());
  }

  #some(choices: readonly string[], most: number): string {
    const length = 1 + Math.floor(this.#random() * most);
    return Array.from({ length }, () => this.one(...choices)).join('');
  }

  /** A text without quotes. Most look like numbers. */
  word(): string {
    const word = this.one(this.one(...WORDS), this.#some(PIECES, 6));
    return /^(-|---|\.\.\.)$|^:|:$/.test(word) ? this.word() : word;
  }

  /** Like `word`, but kubectl takes neither null nor the largest integers as keys. */
  key(): string {
    const key = this.one(this.word(), this.word(), this.#quoted(), '"<<"');
    return /^(~|null|Null)$|^-[0_]*\.?[0_]*(e|$)/i.test(key) ? this.key() : key;
  }

  #quoted(): string {
    const text = this.one(this.word(), this.#some(CHARACTERS, 8));
    const escaped = (one: string) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`;
    const double = JSON.stringify(text).replace(/[\x7f-\x9f\u2028\ufeff]/g, escaped);
    return /^[ -~]*$/.test(text) ? this.one(double, `'${text.replaceAll("'", "''")}'`) : double;
  }

  /** @param indent of the lines after the first. Undefined inside brackets. */
  scalar(indent?: string): string {
    const tagged = this.one(`!!str ${this.word()}`, '!!int "0x10"', '!!binary aGk=', '!own 12');
    const inline = this.one(this.word(), this.word(), this.word(), this.#quoted(), tagged);
    if (indent === undefined || this.#random() < 0.7) return inline;
    const more = this.#some(['\n', `\n${indent}b`, `\n${indent}  # c: d `, `\n${indent}\te`], 4);
    return this.one(
      `${this.one('|', '|-', '|+', '>', '>-', '>+')}\n${indent}a${more}`,
      `${this.word()}\n${indent}b\n\n${indent}c`,
      `"a \n${indent} b\\\n${indent}\\ c"`,
      '',
    );
  }

  /** In `tree`, a string is written as it is, and null stands for any scalar. */
  write(tree: unknown, indent = ''): string {
    if (typeof tree === 'string') return tree;
    if (tree === null) return this.scalar(indent);
    const isList = Array.isArray(tree);
    const lines = this.#entries(tree).map(([key, value]) => {
      const deeper = indent + (isList ? '  ' : this.one('  ', '    '));
      const head = isList ? '-' : `${key}:`;
      if (typeof value !== 'object' || value === null)
        return `${head} ${this.write(value, deeper)}`;
      if (this.#random() < 0.15)
        return `${head} ${this.#flow(value, deeper)}${this.one('', ' # flow')}`;
      if (isList) return `- ${this.write(value, deeper)}`;
      const inner = Array.isArray(value) ? this.one(indent, deeper) : deeper;
      return `${head}${this.one('', '', ' # note')}\n${inner}${this.write(value, inner)}`;
    });
    return lines.join(`${this.one('', '', '\n', '\n# between')}\n${indent}`);
  }

  #flow(tree: unknown, indent: string): string {
    if (typeof tree === 'string') return tree;
    if (tree === null) return this.scalar();
    const isList = Array.isArray(tree);
    const entries = this.#entries(tree).map(
      ([key, value]) => (isList ? '' : `${key}: `) + this.#flow(value, indent),
    );
    const text =
      entries.join(this.one(', ', `,\n${indent}`, `, # why\n${indent}`)) + this.one(' ', ', ');
    return isList ? `[ ${text}]` : `{ ${text}}`;
  }

  /** The fields of a mapping come in any order. */
  #entries(tree: unknown): [string, unknown][] {
    const entries = Object.entries(tree as object);
    const first = Array.isArray(tree) ? 0 : Math.floor(this.#random() * entries.length);
    return [...entries.slice(first), ...entries.slice(0, first)];
  }
}
