/**
 * The variables that are in scope at a place in a template, each with what the caller knows about it. No operation
 * searches or copies the others, because a template can declare tens of thousands.
 */
export class Variables<T> {
  /** The innermost variable of each name comes last. */
  readonly #byName = new Map<string, T[]>();
  readonly #declared: string[] = [];
  readonly #onDrop: ((value: T) => void) | undefined;

  /** @param onDrop is called with each value that is replaced, or that goes out of scope */
  constructor(onDrop?: (value: T) => void) {
    this.#onDrop = onDrop;
  }

  get(name: string): T | undefined {
    return this.#byName.get(name)?.at(-1);
  }

  /** Hides any other variable of this name until the end of the block. */
  declare(name: string, value: T): void {
    const values = this.#byName.get(name);
    if (values === undefined) this.#byName.set(name, [value]);
    else values.push(value);
    this.#declared.push(name);
  }

  /** Changes the innermost variable of this name, or declares one if there is none. */
  assign(name: string, value: T): void {
    const values = this.#byName.get(name);
    if (values?.length) {
      this.#drop(values);
      values.push(value);
    } else this.declare(name, value);
  }

  /** The variables that `block` declares go out of scope when it returns. */
  inBlock<Result>(block: () => Result): Result {
    const outerCount = this.#declared.length;
    const result = block();
    for (const name of this.#declared.splice(outerCount)) this.#drop(this.#byName.get(name) ?? []);
    return result;
  }

  #drop(values: T[]): void {
    for (const value of values.splice(-1)) this.#onDrop?.(value);
  }
}
