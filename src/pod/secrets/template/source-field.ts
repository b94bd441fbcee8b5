/**
 * Finds the field from which bytes that aren't text have come, for the error message. Strings don't record their origin,
 * which would slow down every template, so the bytes are looked up after the failure.
 */
import { isUtf8 } from 'node:buffer';
import { includes } from './search.ts';
import { fromByteString, isList, isMap, type Value } from './values.ts';

type Relation = (text: string, bytes: string) => boolean;

/** How a field's text can lead to the bytes, with the most certain way first. */
const RELATIONS: readonly Relation[] = [
  (text, bytes) => text === bytes || binaryIn(text) === bytes,
  // The base64 is a part of the field, such as a member of the JSON in it.
  (text, bytes) => includes(text, btoa(bytes)),
  // The template has cut something off the decoded bytes, or through a character of the field.
  (text, bytes) => includes(binaryIn(text) ?? text, bytes),
  // The template has added something to the decoded bytes.
  (text, bytes) => {
    const binary = binaryIn(text);
    return binary !== undefined && includes(bytes, binary);
  },
];

/** @param secrets the fields of each secret that the template has read */
export function sourceFieldOf(
  bytes: string,
  secrets: readonly ReadonlyMap<string, Value>[],
): string | undefined {
  const fields = secrets.flatMap((secret) => [...secret]);
  for (const isRelated of RELATIONS) {
    const found = fields.find(([, value]) => textsIn(value).some((text) => isRelated(text, bytes)));
    if (found !== undefined) return fromByteString(found[0]);
  }
  return undefined;
}

function textsIn(value: Value): string[] {
  if (isList(value) || isMap(value)) return [...value.values()].flatMap(textsIn);
  return typeof value === 'string' ? [value] : [];
}

/** Returns the decoded bytes, if the text is base64 for something other than text. */
function binaryIn(text: string): string | undefined {
  if (!/^[A-Za-z0-9+/=\s]*$/.test(text)) return undefined;
  const decoded = Buffer.from(text, 'base64');
  return isUtf8(decoded) ? undefined : decoded.toString('latin1');
}
