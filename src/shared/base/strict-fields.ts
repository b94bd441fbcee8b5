import { type Fields, isObject, isPresent, valueIn } from './json.ts';

/** Makes the error to throw. The problem names the field, and repeats nothing of the JSON. */
type ToError = (problem: string) => Error;

/** A JSON object whose readers throw if a field has another type, or is missing without a default. */
export class StrictFields {
  readonly values: Fields;
  readonly #toError: ToError;

  /** @param what names the whole text in errors, such as `the answer` */
  static parse(what: string, json: string, toError: ToError): StrictFields {
    const value = valueIn(json);
    if (value === undefined) throw toError(`${what} is not JSON`);
    if (!isObject(value)) throw toError(`${what} is not a JSON object`);
    return new StrictFields(value, toError);
  }

  private constructor(values: Fields, toError: ToError) {
    this.values = values;
    this.#toError = toError;
  }

  object(name: string): StrictFields {
    const value = this.values[name];
    if (!isObject(value)) throw this.#wrong(name, value, 'an object');
    return new StrictFields(value, (problem) => this.#toError(`${name}.${problem}`));
  }

  text(name: string): string {
    const value = this.optionalText(name);
    if (value === undefined) throw this.#wrong(name, value, 'a string');
    return value;
  }

  /** An empty string counts as missing. */
  optionalText(name: string): string | undefined {
    const value = this.values[name] ?? '';
    if (typeof value !== 'string') throw this.#wrong(name, value, 'a string');
    return value || undefined;
  }

  texts(name: string): string[] {
    const value = this.values[name];
    if (Array.isArray(value) && value.every((one) => typeof one === 'string')) return value;
    throw this.#wrong(name, value, 'a list of strings');
  }

  /** 0 or more. */
  number(name: string, otherwise?: number): number {
    const value = this.values[name] ?? otherwise;
    if (typeof value !== 'number' || value < 0) throw this.#wrong(name, value, 'a number');
    return value;
  }

  boolean(name: string, otherwise?: boolean): boolean {
    const value = this.values[name] ?? otherwise;
    if (typeof value !== 'boolean') throw this.#wrong(name, value, 'a boolean');
    return value;
  }

  #wrong(name: string, value: unknown, expected: string): Error {
    return this.#toError(`${name} is ${isPresent(value) ? `not ${expected}` : 'missing'}`);
  }
}
