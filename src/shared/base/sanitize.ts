import { shortened } from './bounded.ts';
import type { Secret } from './secret.ts';

const MAX_LENGTH = 200;
/** Replacing shorter secrets would remove ordinary words. Vault issues none. */
const MIN_SECRET_LENGTH = 8;

/**
 * Makes text from outside (Vault, init containers, annotations, the API server) safe for logs,
 * Events and responses. Replaces the given secrets in all common encodings, escapes control
 * characters, and cuts the text to `longest` characters.
 */
export function sanitize(
  text: string,
  secrets: readonly Secret[] = [],
  longest = MAX_LENGTH,
): string {
  let clean = text;
  for (const form of secrets.flatMap(encodings)) clean = clean.replaceAll(form, '[secret]');
  // Escapes only make a text longer, so the rest of a long one is not worth the time.
  return shortened(escapeControls(clean.slice(0, 2 * longest)), longest);
}

function encodings(secret: Secret): string[] {
  const plain = secret.reveal();
  if (plain.length < MIN_SECRET_LENGTH) return [];
  const bytes = Buffer.from(plain);
  const forms = [
    plain,
    JSON.stringify(plain).slice(1, -1),
    encodeURIComponent(plain.toWellFormed()),
    bytes.toString('base64'),
    bytes.toString('base64').replace(/=+$/, ''),
    bytes.toString('base64url'),
    bytes.toString('hex'),
  ];
  return [...new Set(forms)].sort((a, b) => b.length - a.length);
}

/**
 * Escapes characters that could break a line, move the cursor or reorder text: Cc, Cf (bidi), Zl,
 * Zp, lone surrogates.
 */
export function escapeControls(text: string): string {
  return text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}]/gu, (character) => {
    const code = character.codePointAt(0) ?? 0;
    return code <= 0xff ? `\\x${code.toString(16).padStart(2, '0')}` : `\\u{${code.toString(16)}}`;
  });
}
