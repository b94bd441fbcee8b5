import { isUtf8 } from 'node:buffer';
import { fieldsIn } from '../shared/base/json.ts';
import { sanitize } from '../shared/base/sanitize.ts';
import { unusable } from './entry-error.ts';

/** `JSON.stringify` escapes a surrogate only if its other half is missing. */
const HALF_CHARACTER = /(?<!\\)(?:\\\\)*\\ud[89a-f]/;

/**
 * Decodes the JSON object that a source in `from` has rendered.
 * @throws EntryError if a part of a field would become U+FFFD
 */
export function decodeFields(content: string | Buffer): string {
  const json = content.toString();
  const hasInvalidBytes = typeof content !== 'string' && !isUtf8(content);
  if (!hasInvalidBytes && !/\\ud/i.test(json)) return json;
  for (const [name, value] of Object.entries(fieldsIn(json))) {
    const written = JSON.stringify(value);
    if (HALF_CHARACTER.test(written) || (hasInvalidBytes && written.includes('\ufffd'))) {
      const problem = `the field ${sanitize(name)} of a source in from isn't UTF-8 text`;
      throw unusable('invalid-value', `${problem}: correct it in Vault, or keep it in base64`);
    }
  }
  return json;
}
