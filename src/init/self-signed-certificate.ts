import { generateKeyPairSync, randomBytes, sign, X509Certificate } from 'node:crypto';
import { isIPv4 } from 'node:net';

const COMMON_NAME = 'kubernetes-vault-init';
/** Tolerates a peer whose clock is behind by this much. */
const BACKDATED_MS = 5 * 60_000;

const ECDSA_WITH_SHA256 = sequence(objectId('1.2.840.10045.4.3.2'));
const TRUE = Buffer.of(0x01, 0x01, 0xff);
const VERSION_3 = Buffer.of(0xa0, 0x03, 0x02, 0x01, 0x02);
const DIGITAL_SIGNATURE = Buffer.of(0x03, 0x02, 0x07, 0x80);
const [UTF8_STRING, SET, IP_ADDRESS, CONTEXT_3] = [0x0c, 0x31, 0x87, 0xa3];

export interface SelfSigned {
  /** PEM, PKCS #8. */
  readonly key: string;
  /** PEM. */
  readonly certificate: string;
}

interface Subject {
  /** IP addresses for the subject alternative name. */
  readonly addresses: readonly string[];
  /** Milliseconds since the Unix epoch. */
  readonly now: number;
  readonly validForMs: number;
}

/**
 * A new P-256 key and a server certificate for it that it signed itself: X.509 version 3 (RFC 5280)
 * with ecdsa-with-SHA256 (RFC 5758).
 */
export function selfSignedCertificate(subject: Subject): SelfSigned {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const commonName = sequence(objectId('2.5.4.3'), tagged(UTF8_STRING, Buffer.from(COMMON_NAME)));
  const name = sequence(tagged(SET, commonName));
  const body = sequence(
    VERSION_3,
    serialNumber(),
    ECDSA_WITH_SHA256,
    name,
    sequence(time(subject.now - BACKDATED_MS), time(subject.now + subject.validForMs)),
    name,
    publicKey.export({ type: 'spki', format: 'der' }),
    tagged(CONTEXT_3, sequence(...extensions(subject.addresses))),
  );
  const der = sequence(body, ECDSA_WITH_SHA256, bitString(sign('sha256', body, privateKey)));
  return {
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }) as string,
    certificate: new X509Certificate(der).toString(),
  };
}

function extensions(addresses: readonly string[]): Buffer[] {
  const [basicConstraints, serverAuth] = [sequence(), objectId('1.3.6.1.5.5.7.3.1')];
  const names = addresses.map((address) => tagged(IP_ADDRESS, addressBytes(address)));
  return [
    sequence(objectId('2.5.29.19'), TRUE, octetString(basicConstraints)),
    sequence(objectId('2.5.29.15'), TRUE, octetString(DIGITAL_SIGNATURE)),
    sequence(objectId('2.5.29.37'), octetString(sequence(serverAuth))),
    sequence(objectId('2.5.29.17'), octetString(sequence(...names))),
  ];
}

function addressBytes(address: string): Buffer {
  if (isIPv4(address)) return Buffer.from(address.split('.').map(Number));
  // The URL parser writes any IPv6 address as groups of hexadecimal digits with at most one `::`.
  const [head = '', tail = ''] = new URL(`http://[${address}]`).hostname.slice(1, -1).split('::');
  const [left, right] = [hexDigits(head), hexDigits(tail)];
  return Buffer.from(left.padEnd(32 - right.length, '0') + right, 'hex');
}

function hexDigits(groups: string): string {
  return groups.replace(/\w+/g, (group) => group.padStart(4, '0')).replaceAll(':', '');
}

// ASN.1 in DER (ITU-T X.690), limited to what an X.509 certificate needs.

function sequence(...parts: readonly Buffer[]): Buffer {
  return tagged(0x30, ...parts);
}

/** A random INTEGER. Its first byte keeps it positive and in the shortest form. */
function serialNumber(): Buffer {
  return tagged(0x02, Buffer.of(1), randomBytes(16));
}

/** A BIT STRING of whole bytes: the first byte counts the unused bits. */
function bitString(bytes: Buffer): Buffer {
  return tagged(0x03, Buffer.of(0), bytes);
}

function octetString(bytes: Buffer): Buffer {
  return tagged(0x04, bytes);
}

/** The object identifier that is written `dotted`, such as `2.5.4.3`. */
function objectId(dotted: string): Buffer {
  const [first = 0, second = 0, ...rest] = dotted.split('.').map(Number);
  return tagged(0x06, Buffer.from([first * 40 + second, ...rest].flatMap(base128)));
}

/** A moment, to the second: UTCTime until 2049, GeneralizedTime after (RFC 5280, 4.1.2.5). */
function time(ms: number): Buffer {
  const digits = new Date(ms).toISOString().replace(/[-:T]|\.\d+/g, '');
  return digits < '2050'
    ? tagged(0x17, Buffer.from(digits.slice(2)))
    : tagged(0x18, Buffer.from(digits));
}

/** An element with the identifier octet `tag` around its content. */
function tagged(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  return Buffer.concat([Buffer.of(tag, ...lengthOctets(content.length)), content]);
}

function lengthOctets(length: number): number[] {
  if (length < 0x80) return [length];
  const octets = digitsOf(length, 256);
  return [0x80 | octets.length, ...octets];
}

/** The high bit says that another octet follows. */
function base128(value: number): number[] {
  return digitsOf(value, 128).map((digit, at, all) => (at < all.length - 1 ? 0x80 | digit : digit));
}

function digitsOf(value: number, base: number): number[] {
  return value < base ? [value] : [...digitsOf(Math.floor(value / base), base), value % base];
}
