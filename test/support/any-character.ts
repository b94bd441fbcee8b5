import * as fc from 'fast-check';

/** Any code point but the surrogates. fast-check's unit `binary` is the same, but first builds a table of them all. */
export const anyCharacter: fc.Arbitrary<string> = fc.nat(0x10ffff - 0x800).map(
  (index) => String.fromCodePoint(index < 0xd800 ? index : index + 0x800),
  // With the way back, fast-check also tries its dangerous strings, such as __proto__. They are ASCII.
  (text) => {
    if (typeof text !== 'string' || text.length !== 1) throw new RangeError('not one character');
    return text.charCodeAt(0);
  },
);
