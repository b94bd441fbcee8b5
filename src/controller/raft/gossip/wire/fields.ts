import { isIPv4, SocketAddress } from 'node:net';
import type { Endpoint, Versions } from '../messages.ts';
import { malformed } from './wire-error.ts';

/** memberlist's MetaMaxSize. */
const MAX_META_BYTES = 512;

/** @throws GossipWireError */
export function readEndpoint(address: Uint8Array, port: number): Endpoint {
  if (port === 0) throw malformed('no port');
  return { host: ipFromBytes(address), port };
}

/** @throws GossipWireError */
export function readMeta(meta: Uint8Array): Uint8Array {
  if (meta.length > MAX_META_BYTES) throw malformed(`${meta.length} bytes of meta`);
  return meta;
}

/** @throws GossipWireError */
export function readVersions(bytes: Uint8Array): Versions {
  const [a, b, c, d, e, f] = bytes;
  if (
    a === undefined ||
    b === undefined ||
    c === undefined ||
    d === undefined ||
    e === undefined ||
    f === undefined
  ) {
    throw malformed(`${bytes.length} versions`);
  }
  return [a, b, c, d, e, f];
}

type Source = Endpoint & { readonly node: string };

interface SourceFields {
  readonly SourceAddr: Uint8Array;
  readonly SourceNode: string;
  readonly SourcePort: number;
}

export function writeSource(source: Source | undefined): SourceFields {
  if (source === undefined) return { SourceAddr: new Uint8Array(0), SourceNode: '', SourcePort: 0 };
  return { SourceAddr: ipToBytes(source.host), SourceNode: source.node, SourcePort: source.port };
}

/**
 * The address for the answer. Undefined: the address that the message came from.
 * @throws GossipWireError
 */
export function readSource(fields: SourceFields): { source?: Source } {
  if (fields.SourceAddr.length === 0 || fields.SourcePort === 0) return {};
  const { host, port } = readEndpoint(fields.SourceAddr, fields.SourcePort);
  return { source: { host, port, node: fields.SourceNode } };
}

/**
 * Converts 4 or 16 bytes to the text of an IP address. An IPv4 address within IPv6 becomes IPv4.
 * @throws GossipWireError for any other number of bytes
 */
export function ipFromBytes(bytes: Uint8Array): string {
  if (bytes.length === 4) return bytes.join('.');
  if (bytes.length !== 16) throw malformed(`an IP address of ${bytes.length} bytes`);
  const groups = Buffer.from(bytes).toString('hex').match(/.{4}/g) ?? [];
  const text = canonical(groups.join(':'));
  const mapped = /^::ffff:([\d.]+)$/.exec(text)?.[1];
  return mapped ?? text;
}

/**
 * Converts an IP address to 4 or 16 bytes.
 * @throws Error if it is not an IP address
 */
export function ipToBytes(host: string): Uint8Array {
  if (isIPv4(host)) return Uint8Array.from(host.split('.'), Number);
  const text = canonical(host).replace(/[\d.]+\.[\d.]+$/, (ipv4) => {
    const [a = 0, b = 0, c = 0, d = 0] = ipv4.split('.').map(Number);
    return `${(a * 256 + b).toString(16)}:${(c * 256 + d).toString(16)}`;
  });
  const [head = [], tail = []] = text.split('::').map((half) => (half ? half.split(':') : []));
  const zeros = Array.from({ length: 8 - head.length - tail.length }, () => '0');
  const groups = [...head, ...zeros, ...tail].map((group) => group.padStart(4, '0'));
  return new Uint8Array(Buffer.from(groups.join(''), 'hex'));
}

function canonical(host: string): string {
  return new SocketAddress({ address: host, family: 'ipv6' }).address;
}
