/**
 * Finds the fields that a template prints although they are missing or null, as `get` allows with an empty string. The
 * writer of real Secrets must know them, because the result looks like any other text.
 */
import { includes } from './search.ts';
import { fromByteString, isMap, Missing, textOf, type Value } from './values.ts';

export interface Gap {
  /** Undefined if it is unknown, or if the template computes it, perhaps from a secret. */
  readonly field: string | undefined;
  /** Whether the template's `noValue` stands for the field. Otherwise it is usually an empty string. */
  readonly isNoValue: boolean;
}

/** The names of the fields that a value is made without, and whether each is null or missing. */
export type Lacking = ReadonlyMap<string, 'null' | 'missing'>;

const NOTHING: Lacking = new Map();
/** A loop can look up any number of names, and the template's budget doesn't count this work. */
const MAX_FIELDS = 32;
/** A template that passes a field to one of these functions expects that it can be missing. */
const TESTS = new Set('and or not eq ne lt le gt ge len in contains sprig_default'.split(' '));
/** JSON and YAML have a null of their own. */
const HOLDS_NULL = /^to\w*(?:JSON|YAML)/;

/** Follows the missing fields through one evaluation. All names are byte strings. */
export class GapTracker {
  /** For each field that has reached the output, whether `noValue` was printed for it. */
  readonly #printed = new Map<string, boolean>();
  #lacking = NOTHING;

  /** What the current pipeline's value lacks so far. */
  get lacking(): Lacking {
    return this.#lacking;
  }

  /** Only variables carry anything from one action to the next. */
  beginAction(): void {
    this.#lacking = NOTHING;
  }

  /** A test in parentheses says nothing about the values around them. */
  inParentheses(evaluate: () => Value): Value {
    const outer = this.#lacking;
    this.#lacking = NOTHING;
    const value = evaluate();
    const inner = this.#lacking;
    this.#lacking = outer;
    this.uses(inner);
    return value;
  }

  /** The current pipeline uses a value that lacks these fields. */
  uses(lacking: Lacking): void {
    if (lacking.size === 0) return;
    this.#lacking = new Map([...this.#lacking, ...lacking].slice(0, MAX_FIELDS));
  }

  lookedUp(name: string, result: Value | undefined): void {
    if (result === null) this.uses(new Map([[name, 'null']]));
    if (result === undefined || result instanceof Missing) this.uses(new Map([[name, 'missing']]));
  }

  called(name: string, values: readonly Value[], result: Value): void {
    const [map = null, key] = [values[0], textOf(values.at(-1))];
    if (name === 'get' && key !== undefined && isMap(map) && !map.has(key))
      this.lookedUp(key, undefined);
    else if ((name === 'get' || name === 'index') && key !== undefined) this.lookedUp(key, result);
    else if (TESTS.has(name)) this.#lacking = NOTHING;
    else if (this.#lacking.size > 0 && HOLDS_NULL.test(name))
      this.#lacking = new Map([...this.#lacking].filter(([, state]) => state === 'missing'));
  }

  /** The current pipeline's value goes into the output. */
  prints(isNoValue: boolean): void {
    const names = isNoValue && this.#lacking.size === 0 ? [''] : this.#lacking.keys();
    for (const name of names) {
      if (this.#printed.size < MAX_FIELDS && !this.#printed.get(name))
        this.#printed.set(name, isNoValue);
    }
  }

  /** @param source the template's text. A name that it doesn't spell out may come from a secret. */
  found(source: string): Gap[] {
    return Array.from(this.#printed, ([bytes, isNoValue]) => {
      const name = fromByteString(bytes);
      return { field: name !== '' && includes(source, name) ? name : undefined, isNoValue };
    });
  }
}
