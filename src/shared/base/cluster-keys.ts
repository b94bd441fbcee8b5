import { createSecretKey, type KeyObject } from 'node:crypto';
import { encodingProblem } from './user-text.ts';

const KEY_BYTES = 32;

export type ClusterKeys = readonly [KeyObject, ...KeyObject[]];

/** The message continues "this file …". It names the line, and never quotes it. */
export class ClusterKeysError extends Error {
  override readonly name = 'ClusterKeysError';
}

/**
 * Parses keys of 32 bytes, one line of base64 each. The first one encrypts. The others are only
 * accepted, so that keys can be rotated.
 * @throws ClusterKeysError
 */
export function parseClusterKeys(text: string): ClusterKeys {
  const lines = text.split('\n').map((line, index) => ({ line: line.trim(), number: index + 1 }));
  const [first, ...others] = lines.filter(({ line }) => line !== '').map(parseKey);
  if (first === undefined) throw new ClusterKeysError('holds no key');
  return [first, ...others];
}

function parseKey({ line, number }: { line: string; number: number }): KeyObject {
  const key = Buffer.from(line, 'base64');
  // Node ignores invalid characters in base64.
  if (key.length !== KEY_BYTES || key.toString('base64') !== line) {
    throw new ClusterKeysError(
      encodingProblem(line) ??
        `has an invalid key on line ${number} (expected ${KEY_BYTES} bytes in base64)`,
    );
  }
  return createSecretKey(key);
}
