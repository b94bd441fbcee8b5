import { createCipheriv, createDecipheriv, type KeyObject } from 'node:crypto';
import { GossipWireError } from './wire-error.ts';

/** The first key encrypts. All keys decrypt, so that they can be exchanged one member at a time. */
export type Keyring = readonly [KeyObject, ...KeyObject[]];

/** The length of a nonce, in bytes. */
export const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** How many bytes encryption adds. */
export const ENCRYPTION_BYTES = 1 + NONCE_BYTES + TAG_BYTES;

/**
 * The encryption version of memberlist since protocol version 2. The older version 0 is refused. This byte is not
 * authenticated, so an attacker could set it to 0 and have the last bytes treated as padding.
 */
const UNPADDED = 1;

/**
 * `[1][nonce][ciphertext][tag]`: AES-256-GCM by the first key (memberlist's security.go).
 * @param authenticated is not in the result, and must be the same to open it
 * @param nonce NONCE_BYTES random bytes, never used twice with the same key
 */
export function seal(
  keyring: Keyring,
  plain: Uint8Array,
  authenticated: Uint8Array,
  nonce: Uint8Array,
): Uint8Array {
  const cipher = createCipheriv('aes-256-gcm', keyring[0], nonce).setAAD(authenticated);
  const parts = [Uint8Array.of(UNPADDED), nonce, cipher.update(plain), cipher.final()];
  return new Uint8Array(Buffer.concat([...parts, cipher.getAuthTag()]));
}

/**
 * Decrypts with any key of the ring.
 * @param replays refuses bytes that came before. It remembers only authentic bytes.
 * @throws GossipWireError
 */
export function open(
  keyring: Keyring,
  sealed: Uint8Array,
  authenticated: Uint8Array,
  replays?: ReplayFilter,
): Uint8Array {
  if (sealed[0] !== UNPADDED) {
    throw new GossipWireError('unreadable', 'not encrypted, or in an unknown way');
  }
  if (sealed.length < ENCRYPTION_BYTES) {
    throw new GossipWireError('unreadable', `${sealed.length} bytes, too few to be encrypted`);
  }
  for (const key of keyring) {
    const plain = openWith(key, sealed, authenticated);
    if (plain === undefined) continue;
    if (replays?.has(nonceOf(sealed)))
      throw new GossipWireError('replayed', 'a duplicate of an earlier message');
    replays?.add(nonceOf(sealed));
    return plain;
  }
  throw new GossipWireError('unreadable', 'encrypted with another key, or damaged');
}

function openWith(
  key: KeyObject,
  sealed: Uint8Array,
  authenticated: Uint8Array,
): Uint8Array | undefined {
  const options = { authTagLength: TAG_BYTES };
  const decipher = createDecipheriv('aes-256-gcm', key, nonceOf(sealed), options)
    .setAAD(authenticated)
    .setAuthTag(sealed.subarray(-TAG_BYTES));
  const plain = decipher.update(sealed.subarray(1 + NONCE_BYTES, -TAG_BYTES));
  try {
    decipher.final();
  } catch {
    return undefined;
  }
  return new Uint8Array(plain);
}

function nonceOf(sealed: Uint8Array): Uint8Array {
  return sealed.subarray(1, 1 + NONCE_BYTES);
}

/** The nonces of the messages that came before. */
export interface ReplayFilter {
  has(nonce: Uint8Array): boolean;
  add(nonce: Uint8Array): void;
}

/**
 * Remembers the last `most` nonces. Older messages do no harm: their incarnations and Lamport times are outdated.
 */
export function replayFilter(most: number): ReplayFilter {
  const known = new Set<string>();
  const textOf = (nonce: Uint8Array) => Buffer.from(nonce).toString('latin1');
  return {
    has: (nonce) => known.has(textOf(nonce)),
    add(nonce) {
      known.add(textOf(nonce));
      if (known.size <= most) return;
      const [oldest = ''] = known;
      known.delete(oldest);
    },
  };
}
