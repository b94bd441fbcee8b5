/**
 * Limits the time and the memory of one evaluation. Counting steps is not enough, because one step can copy a megabyte
 * or make a list of a million items. The limits are counts, so a template gets the same result on every machine.
 */
import { ExactNumber } from './exact-number.ts';
import { BrokenString, isList, isMap, OverLimit, textOf, type Value } from './values.ts';

const MAX_STEPS = 1_000_000;
/** A unit of work is about a nanosecond. */
const MAX_WORK = 2 ** 31;
/** With this much, the init container still fits its default memory limit. */
const MAX_HELD_MIB = 64;

/** These functions look at little of their arguments, and return a small value or one that exists already. */
const LOOKUPS = new Set(names('len index get first not sprig_default eq ne lt le gt ge'));

/** The work for each byte of a function's arguments and of its result. The figures were measured on Node 24. */
const DEFAULT_WORK_PER_BYTE = 2;
const COPYING_WORK_PER_BYTE = 0.25;
/** For functions that convert each character separately. */
const WORK_PER_CHARACTER = 32;
const WORK_PER_BYTE: ReadonlyMap<string, number> = new Map([
  ...names('list dict slice trimPrefix trimSuffix').map(costing(COPYING_WORK_PER_BYTE)),
  ...names('in contains html trim trimSpace base64Encode').map(costing(0.5)),
  ...names('split splitList').map(costing(1)),
  ...names('loop parseJSON parseJSONRounded').map(costing(4)),
  ...names('toUpper toLower').map(costing(WORK_PER_CHARACTER)),
]);
/** These functions pass quickly over most of a text, but are slow for each character that they escape or remove. */
const EDITING = /^(?:html|urlquery|sprig_quote|trim|trimSpace|to\w*JSON\w*|toYAML)$/;
const WORK_PER_EDITED_BYTE = 16;
const WORK_PER_FIELD = 32;

/** What V8 takes for a reference to a value, for a string or number beside its text, and for an empty list or map. */
const BYTES = { reference: 8, scalar: 24, exactNumber: 96, list: 64, map: 192, mapEntry: 64 };

export class OverBudget extends OverLimit {}

export class Budget {
  #steps = 0;
  #work = 0;
  /** The size of each list and map that a function has returned, including everything that it contains. */
  readonly #sizes = new WeakMap<object, number>();
  readonly #share: number;

  /** @param share the part of each limit that this evaluation gets */
  constructor(share = 1) {
    this.#share = share;
  }

  /** @param fieldCount how many fields the step accesses, as in `.a.b.c` */
  countStep(offset: number, fieldCount = 0): void {
    if (++this.#steps > MAX_STEPS * this.#share)
      throw new OverBudget('this template takes too many steps', offset);
    this.#spend(fieldCount * WORK_PER_FIELD, offset);
  }

  /** Calls a template function, and counts its arguments before the call and its result after it. */
  call(name: string, values: readonly Value[], offset: number, call: () => Value): Value {
    if (LOOKUPS.has(name)) return call();
    const workPerByte = workPerByteOf(name, values);
    // `slice` doesn't read what it leaves out.
    for (const value of name === 'slice' ? [] : values)
      this.#spend(ownSizeOf(value) * workPerByte, offset);
    const result = call();
    if (name !== 'secret') this.#spend(this.#measure(result) * workPerByte, offset);
    if (typeof result === 'string' && EDITING.test(name)) {
      const edited = Math.abs(result.length - (textOf(values.at(-1))?.length ?? 0));
      this.#spend(edited * WORK_PER_EDITED_BYTE, offset);
    }
    return result;
  }

  /** The memory that the value keeps in use. The content of a secret isn't counted, because it is in memory anyway. */
  sizeOf(value: Value): number {
    const measured = isList(value) || isMap(value) ? this.#sizes.get(value) : undefined;
    return measured ?? ownSizeOf(value);
  }

  /** @param bytes the size of all values that are in use */
  checkHeld(bytes: number, offset: number): void {
    const maxMiB = MAX_HELD_MIB * this.#share;
    if (bytes <= maxMiB * 2 ** 20) return;
    throw new OverBudget(
      `this template's values take more than ${maxMiB} MiB: keep fewer or smaller ones`,
      offset,
    );
  }

  #spend(work: number, offset: number): void {
    this.#work += work;
    if (this.#work <= MAX_WORK * this.#share) return;
    throw new OverBudget(
      'this template processes too much data: move large values and lists out of its loops',
      offset,
    );
  }

  /** Records the size of a result, and returns how much of it had not been measured before. */
  #measure(value: Value): number {
    if (typeof value !== 'object' || !(isList(value) || isMap(value))) return ownSizeOf(value);
    if (this.#sizes.has(value)) return 0;
    let size = ownSizeOf(value);
    let added = size;
    for (const item of isList(value) ? value : [...value.keys(), ...value.values()]) {
      const addedByItem = this.#measure(item);
      added += addedByItem;
      size += typeof item === 'object' ? this.sizeOf(item) : addedByItem;
    }
    this.#sizes.set(value, size);
    return added;
  }
}

function names(list: string): string[] {
  return list.split(' ');
}

function costing(workPerByte: number): (name: string) => [string, number] {
  return (name) => [name, workPerByte];
}

function workPerByteOf(name: string, values: readonly Value[]): number {
  if (name === 'splitList' && values[0] === '') return WORK_PER_CHARACTER;
  // A loop that builds a text with `$all = print $all $one` copies far more than it writes, but copying is fast.
  const isPlainFormat = name === 'printf' && !/%[^svd]/.test(textOf(values[0]) ?? '');
  const concatenates =
    (name === 'print' || name === 'println' || isPlainFormat) &&
    !values.some((value) => isList(value) || isMap(value));
  return concatenates ? COPYING_WORK_PER_BYTE : (WORK_PER_BYTE.get(name) ?? DEFAULT_WORK_PER_BYTE);
}

/** The size of a value without the values that it contains. */
function ownSizeOf(value: Value): number {
  // V8 shares the strings of one character, so `split ""` takes only their references.
  if (typeof value === 'string') return value.length === 1 ? 0 : BYTES.scalar + value.length;
  if (typeof value !== 'object') return BYTES.scalar;
  if (isList(value)) return BYTES.list + BYTES.reference * value.length;
  if (isMap(value)) return BYTES.map + BYTES.mapEntry * value.size;
  if (value instanceof ExactNumber) return BYTES.exactNumber + value.text.length;
  if (value instanceof BrokenString) return BYTES.scalar;
  return BYTES.scalar + (textOf(value)?.length ?? 0);
}
