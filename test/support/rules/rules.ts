import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';

export type Words = readonly string[];

/** A table of inputs, by the first word after the time. */
export type Inputs<Input> = Readonly<Record<string, (words: Words, now: number) => Input>>;

/** A pure core under test. */
export interface Subject<Input> {
  readonly inputs: Inputs<Input>;
  step(input: Input, now: number): readonly object[];
  nextWake(): number | undefined;
}

type Start<Input> = (given: Words, random: () => number) => Subject<Input>;

/**
 * Tests the rules of a protocol, in all files of `folder`:
 *
 *     == The rule, which is the name of the test
 *     given a=1 b=2     starts a core with these settings, or this content of its disk
 *     0 campaign        a time in milliseconds, and an input that leads to the situation
 *     0 random 0.5      every random number from now on; 0 at first
 *     --
 *     5 seen 5 none     the input that the rule is about
 *       update …        a snapshot of the core's actions, which `make generate` writes
 *     900 ..            runs until then, with all wakes
 */
export function testRules<Input>(folder: URL, start: Start<Input>): void {
  for (const name of readdirSync(folder).sort()) {
    const file = new URL(name, folder);
    const rules = () => readFileSync(file, 'utf8').split(/^(?=== )/m);
    const played = (rule: string) => [...play(rule, start)].join('\n');
    if (process.env['UPDATE_SNAPSHOTS']) writeFileSync(file, rules().map(played).join(''));
    for (const rule of rules()) {
      const title = rule.slice('== '.length, rule.indexOf('\n'));
      test(`${title} (${name})`, () => assert.equal(played(rule), rule));
    }
  }
}

function* play<Input>(rule: string, start: Start<Input>): Iterable<string> {
  let random = 0;
  let subject = start([], () => random);
  let isCompared = !rule.includes('\n--\n');
  for (const line of rule.split('\n').filter((each) => !each.startsWith(' '))) {
    yield line;
    isCompared ||= line === '--';
    if (line.startsWith('given ')) subject = start(line.split(' '), () => random);
    if (/^(==|--|#|given|$)/.test(line)) continue;
    assert.match(line, /^\d+ /);
    const [time, verb = '', ...words] = line.split(' ');
    const now = Number(time);
    if (verb === 'random') {
      random = Number(words[0]);
      continue;
    }
    const done = verb === '..' ? [...wakeUntil(subject, now)] : feed(subject, verb, words, now);
    if (isCompared) yield* done;
  }
}

function feed<Input>(subject: Subject<Input>, verb: string, words: Words, now: number): string[] {
  const input = subject.inputs[verb] ?? assert.fail(`there is no input ${verb}`);
  return subject.step(input(words, now), now).map((action) => `  ${fields(action)}`);
}

/** More wakes than that at one time mean an endless loop. */
const MAX_AT_ONCE = 5;

function* wakeUntil<Input>(subject: Subject<Input>, until: number): Iterable<string> {
  let [last, atOnce] = [Number.NEGATIVE_INFINITY, 0];
  for (let at = subject.nextWake(); at !== undefined && at <= until; at = subject.nextWake()) {
    atOnce = at > last ? 0 : atOnce + 1;
    assert.ok(atOnce < MAX_AT_ONCE, `it wants to be woken at ${at} without end`);
    last = Math.max(last, at);
    const done = feed(subject, 'wake', [], last);
    if (done.length > 0) yield* [`  at ${last}:`, ...done];
  }
}

/** The kind, and the other fields in alphabetical order, without the empty ones. */
function fields(object: { readonly kind?: string; readonly report?: object }): string {
  if (object.report) return `report ${fields(object.report)}`;
  const { kind, ...rest } = object;
  const pairs = Object.entries(rest).map(([key, value]) => `${key}=${shown(value)}`);
  return [kind, ...pairs.filter((pair) => !/^\w+=$/.test(pair)).sort()].join(' ').trim();
}

function shown(value: unknown): string {
  if (value instanceof Uint8Array) return Buffer.from(value).toString();
  if (value instanceof Error && 'kind' in value) return shown(value.kind);
  if (Array.isArray(value)) return value.length === 0 ? '' : `[${value.map(shown).join('; ')}]`;
  if (typeof value === 'object' && value !== null) return `(${fields(value)})`;
  return typeof value === 'string' ? value : (JSON.stringify(value) ?? '');
}

/** The value in a word of the form `name=value`. */
export function option(words: Words, name: string): string | undefined {
  return words.find((word) => word.startsWith(`${name}=`))?.slice(name.length + 1);
}

/** All options whose values are numbers. */
export function numbers(words: Words): Record<string, number> {
  const pairs = words.filter((word) => /^\w+=\d+$/.test(word)).map((word) => word.split('='));
  return Object.fromEntries(pairs.map(([name, value]) => [name, Number(value)]));
}
