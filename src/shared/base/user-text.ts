import { readFileSync } from 'node:fs';
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';

/** Reads a text file that a person may have saved in any of the encodings that `decodeText` knows. */
export function readTextSync(path: string): string {
  return decodeText(readFileSync(path));
}

/** Like `decodeUnicode`, and turns all line ends into `\n`. */
export function decodeText(bytes: Buffer): string {
  return decodeUnicode(bytes).replace(/\r\n?/g, '\n');
}

/** Decodes UTF-8, or UTF-16 with a byte-order mark, and removes the mark. Invalid bytes become U+FFFD. */
export function decodeUnicode(bytes: Buffer): string {
  return legacyHookDecode(bytes);
}

/**
 * What other encodings leave in a decoded text: U+FFFD for a letter of Latin-1, and a zero beside each ASCII character
 * of UTF-16 without a byte-order mark.
 */
export const MISDECODED = /[\0\uFFFD]/;

/** Names the encoding as the cause, if it may be why a text is invalid. The message continues "the file …". */
export function encodingProblem(text: string): string | undefined {
  return MISDECODED.test(text) ? 'is not UTF-8: save it as UTF-8' : undefined;
}

/**
 * White space and invisible characters (byte-order mark, zero-width space) at the ends. Without the lookbehind,
 * a run of spaces inside a text would take quadratic time.
 */
const ENDS = /^[\s\p{Cf}]+|(?<![\s\p{Cf}])[\s\p{Cf}]+$/gu;
/** One pair of quotes around the whole text, also typographic ones. */
const QUOTED = /^(?:"([^"]*)"|'([^']*)'|“([^”]*)”|‘([^’]*)’)$/u;

/**
 * Returns a single value as it was meant: without white space, line ends and quotes around it. All
 * settings, environment variables and annotations pass through here.
 */
export function cleanText(written: string): string {
  const text = written.replace(ENDS, '');
  const inner = QUOTED.exec(text)
    ?.slice(1)
    .find((part) => part !== undefined);
  return inner === undefined ? text : cleanText(inner);
}

/** A reference such as `$(HOST_IP)`, which Kubernetes leaves in a value if it does not know the variable. */
export function unexpandedVariable(text: string): string | undefined {
  return /\$\([A-Za-z_][\w.-]*\)/.exec(text)?.[0];
}

/** Whether a text is the content of a PEM file, which people also write where its path belongs. */
export function isPem(text: string): boolean {
  return text.includes('-----BEGIN ');
}

/** Reads a boolean in the spellings of YAML 1.1 and Go. Undefined for other text. */
export function parseBoolean(text: string): boolean | undefined {
  if (/^(?:true|t|yes|y|on|1)$/i.test(text)) return true;
  return /^(?:false|f|no|n|off|0)$/i.test(text) ? false : undefined;
}

/** What is wrong with a text that should be one token or ID. The message continues "the file …". */
const NOT_ONE_CREDENTIAL: readonly [RegExp, string][] = [
  [/^$/, 'is empty'],
  [/^[[{]/, 'holds JSON: write only the value itself'],
  [/^["'“‘]|["'”’]$/u, 'holds quotes: write the value without them'],
  [/^\/[\w.-]+\//, 'holds the path of a file, not its content'],
  [/^(?:export )?(?:VAULT|BAO)_\w+=/, 'includes a variable name: write only the value'],
  [/^aHZ[ziy]L/, 'holds a token in base64: decode it once more'],
  [/[^\x21-\x7e]/, 'holds more than one word of printable ASCII'],
];

/** Says what a text holds instead of one token or ID, and repeats none of it. */
export function credentialProblem(text: string): string | undefined {
  return encodingProblem(text) ?? NOT_ONE_CREDENTIAL.find(([form]) => form.test(text))?.[1];
}

export type Environment = Readonly<Record<string, string | undefined>>;

/** @throws what the file system does */
export type ReadFile = (path: string) => string;
