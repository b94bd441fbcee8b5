import { generateKeyPairSync, randomBytes, sign, X509Certificate } from 'node:crypto';
import { isIPv4 } from 'node:net';

const COMMON_NAME = 'kubernetes-vault-init';
/** The certificate is backdated by this much, to tolerate a client whose clock is behind. */
const BACKDATED_MS = 5 * 60_000;

// These certificate fields never change, so they are encoded in DER in advance: the signature algorithm, an extension's
// `critical` flag, the X.509 version, and the key usage.
const ECDSA_WITH_SHA256 = sequence(objectId('1.2.840.10045.4.3.2'));
const CRITICAL = Buffer.of(0x01, 0x01, 0xff);
const VERSION_3 = Buffer.of(0xa0, 0x03, 0x02, 0x01, 0x02);
const DIGITAL_SIGNATURE = Buffer.of(0x03, 0x02, 0x07, 0x80);

const UTF8_STRING_TAG = 0x0c;
const SET_TAG = 0x31;
const IP_ADDRESS_TAG = 0x87;
const EXTENSIONS_TAG = 0xa3;

const OID = {
  commonName: '2.5.4.3',
  basicConstraints: '2.5.29.19',
  keyUsage: '2.5.29.15',
  extendedKeyUsage: '2.5.29.37',
  subjectAltName: '2.5.29.17',
  serverAuth: '1.3.6.1.5.5.7.3.1',
} as const;

export interface KeyAndCertificate {
  /** The private key in PKCS #8 format, as PEM. */
  readonly key: string;
  /** The certificate as PEM. */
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
 * Generates a P-256 key and a self-signed server certificate for it: X.509 version 3 (RFC 5280) with ecdsa-with-SHA256
 * (RFC 5758). Node has no API for creating certificates, so the DER is built here.
 */
export function selfSignedCertificate(subject: Subject): KeyAndCertificate {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const commonName = sequence(
    objectId(OID.commonName),
    tagged(UTF8_STRING_TAG, Buffer.from(COMMON_NAME)),
  );
  const name = sequence(tagged(SET_TAG, commonName));
  const body = sequence(
    VERSION_3,
    serialNumber(),
    ECDSA_WITH_SHA256,
    name,
    sequence(time(subject.now - BACKDATED_MS), time(subject.now + subject.validForMs)),
    name,
    publicKey.export({ type: 'spki', format: 'der' }),
    tagged(EXTENSIONS_TAG, sequence(...extensions(subject.addresses))),
  );
  const der = sequence(body, ECDSA_WITH_SHA256, bitString(sign('sha256', body, privateKey)));
  return {
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }) as string,
    certificate: new X509Certificate(der).toString(),
  };
}

function extensions(addresses: readonly string[]): Buffer[] {
  // Empty basic constraints mean that the certificate is not a CA.
  const notCa = sequence();
  const names = addresses.map((address) => tagged(IP_ADDRESS_TAG, addressBytes(address)));
  return [
    sequence(objectId(OID.basicConstraints), CRITICAL, octetString(notCa)),
    sequence(objectId(OID.keyUsage), CRITICAL, octetString(DIGITAL_SIGNATURE)),
    sequence(objectId(OID.extendedKeyUsage), octetString(sequence(objectId(OID.serverAuth)))),
    sequence(objectId(OID.subjectAltName), octetString(sequence(...names))),
  ];
}

function addressBytes(address: string): Buffer {
  if (isIPv4(address)) return Buffer.from(address.split('.').map(Number));
  // The URL parser writes any IPv6 address as groups of hexadecimal digits with at most one `::`.
  const [head = '', tail = ''] = new URL(`http://[${address}]`).hostname.slice(1, -1).split('::');
  const left = hexDigits(head);
  const right = hexDigits(tail);
  return Buffer.from(left.padEnd(32 - right.length, '0') + right, 'hex');
}

function hexDigits(groups: string): string {
  return groups.replace(/\w+/g, (group) => group.padStart(4, '0')).replaceAll(':', '');
}

// The functions below encode ASN.1 in DER (ITU-T X.690), as far as an X.509 certificate needs it.

function sequence(...parts: readonly Buffer[]): Buffer {
  return tagged(0x30, ...parts);
}

/** Encodes a random INTEGER. The leading byte 1 keeps it positive and in the shortest form, as DER requires. */
function serialNumber(): Buffer {
  return tagged(0x02, Buffer.of(1), randomBytes(16));
}

/** Encodes a BIT STRING of whole bytes. The leading byte is the number of unused bits. */
function bitString(bytes: Buffer): Buffer {
  return tagged(0x03, Buffer.of(0), bytes);
}

function octetString(bytes: Buffer): Buffer {
  return tagged(0x04, bytes);
}

/** Encodes an object identifier from its dotted form, such as `2.5.4.3`. */
function objectId(dotted: string): Buffer {
  const [first = 0, second = 0, ...rest] = dotted.split('.').map(Number);
  return tagged(0x06, Buffer.from([first * 40 + second, ...rest].flatMap(base128)));
}

/** Encodes a time to the second, as UTCTime through 2049 and as GeneralizedTime afterwards (RFC 5280, 4.1.2.5). */
function time(ms: number): Buffer {
  const digits = new Date(ms).toISOString().replace(/[-:T]|\.\d+/g, '');
  return digits < '2050'
    ? tagged(0x17, Buffer.from(digits.slice(2)))
    : tagged(0x18, Buffer.from(digits));
}

/** Encodes one DER element: its tag, its length and its content. */
function tagged(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  return Buffer.concat([Buffer.of(tag, ...lengthOctets(content.length)), content]);
}

function lengthOctets(length: number): number[] {
  if (length < 0x80) return [length];
  const octets = digitsOf(length, 256);
  return [0x80 | octets.length, ...octets];
}

/** Encodes a number in base 128. The high bit of each octet says that another octet follows. */
function base128(value: number): number[] {
  return digitsOf(value, 128).map((digit, index, all) =>
    index < all.length - 1 ? 0x80 | digit : digit,
  );
}

function digitsOf(value: number, base: number): number[] {
  return value < base ? [value] : [...digitsOf(Math.floor(value / base), base), value % base];
}
