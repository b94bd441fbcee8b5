/** Enough for any float64. Longer numbers can be printed and compared, but arithmetic on them would be slow. */
export const MAX_DIGITS = 400;

/** A number as `sign × 0.digits × 10^point`. The digits have no zero at either end, so equal numbers have equal parts. */
interface Parts {
  readonly sign: number;
  readonly digits: string;
  readonly point: number;
}

/**
 * A number from `parseJSON`. It is printed as it was written, and compared by its exact value, whereas a float64 would
 * round an ID above 2^53, and print 12345678 as `1.2345678e+07`.
 */
export class ExactNumber {
  readonly text: string;
  /** The nearest float64. */
  readonly float: number;
  #cachedParts: Parts | undefined;

  /** @param text a number in JSON's syntax */
  constructor(text: string) {
    this.text = text;
    this.float = Number(text);
  }

  get isZero(): boolean {
    return this.float === 0 && this.#parts.sign === 0;
  }

  /** Returns a negative number, 0 or a positive number if this one is less than, equal to or greater than the other. */
  compareTo(other: ExactNumber): number {
    const [a, b] = [this.#parts, other.#parts];
    if (a.sign !== b.sign) return a.sign - b.sign;
    if (a.point !== b.point) return a.sign * (a.point - b.point);
    if (a.digits === b.digits) return 0;
    return a.digits < b.digits ? -a.sign : a.sign;
  }

  /** Undefined if the number has a fraction, or too many digits. */
  toInteger(): bigint | undefined {
    const { digits, point } = this.#parts;
    return digits.length <= point ? this.roundToEven() : undefined;
  }

  /** Rounds as Go's `%.0f` does. The result is undefined if it would have too many digits. */
  roundToEven(): bigint | undefined {
    const { sign, digits, point } = this.#parts;
    if (point > MAX_DIGITS) return undefined;
    if (point < 0) return 0n;
    const whole = BigInt(digits.slice(0, point).padEnd(point, '0'));
    const fraction = digits.slice(point);
    const roundsUp = fraction === '5' ? whole % 2n === 1n : fraction > '5';
    return BigInt(sign) * (roundsUp ? whole + 1n : whole);
  }

  get #parts(): Parts {
    this.#cachedParts ??= partsOf(this.text);
    return this.#cachedParts;
  }
}

function partsOf(text: string): Parts {
  const [, minus, whole = '', fraction = '', exponent = '0'] =
    /^(-?)(\d+)(?:\.(\d+))?(?:e(.+))?$/i.exec(text) ?? [];
  const significant = /[1-9](?:\d*[1-9])?/.exec(whole + fraction);
  if (significant === null) return { sign: 0, digits: '', point: 0 };
  const point = whole.length - significant.index + Number(exponent);
  return { sign: minus ? -1 : 1, digits: significant[0], point };
}

/** Finds every number that JavaScript could round or reformat: any but a whole number of up to 15 digits. */
const FRAGILE_NUMBER = /(?:^|[:,[])\s*(?:-0|-?(?:\d{16}|\d+[.eE]))/;

/** Like `JSON.parse`, but a number is an ExactNumber, unless JavaScript prints it as it was written. */
export function parseExactly(json: string): unknown {
  // A reviver makes parsing several times slower.
  if (!FRAGILE_NUMBER.test(json)) return JSON.parse(json);
  return JSON.parse(json, (_name, value: unknown, context?: { source?: string }) =>
    typeof value === 'number' ? new ExactNumber(context?.source ?? String(value)) : value,
  );
}
