/** Recognizes text in the input that is not what the pod would get. No reason quotes the text. */
import { isUtf8 } from 'node:buffer';
import { STAND_IN } from '../common/inputs/lookups.ts';

export const BINARY = "a variable can't hold binary data";

export const isBinary = (bytes: Buffer): boolean => bytes.includes(0) || !isUtf8(bytes);

/** A whole SOPS file has the metadata with which the app may decrypt it, such as `lastmodified`. A single value has none. */
export const isCiphertext = (text: string): boolean =>
  text.includes('ENC[AES256_GCM,data:') && !text.includes('lastmodified');

/** Returns the end of a sentence about the value. A placeholder such as `${HOST}` passes, because many apps expand it. */
export function whyUnusable(text: string): string | undefined {
  if (isCiphertext(text)) return "is encrypted with SOPS, which run doesn't decrypt";
  if (text.includes(STAND_IN) || text.includes(btoa(STAND_IN)))
    return 'comes from a Secret that the chart looks up in the cluster';
  return undefined;
}

export type Content = { readonly value: string } | { readonly problem: string };

/** Decodes one key of a Secret or a ConfigMap, for use in a variable. */
export function contentOf(written: string, encoding: 'base64' | 'utf8'): Content {
  const bytes = Buffer.from(written, encoding);
  // Node skips characters that aren't base64, so a placeholder would decode to arbitrary bytes.
  const isMalformed = encoding === 'base64' && /[^\w\s+/=-]/.test(written);
  const problem =
    whyUnusable(written) ??
    (isMalformed ? "isn't valid base64" : whyUnusable(bytes.toString())) ??
    (isBinary(bytes) ? `is binary, and ${BINARY}` : undefined);
  return problem === undefined ? { value: bytes.toString() } : { problem };
}
