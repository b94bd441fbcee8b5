import { BlockList, isIP, isIPv4 } from 'node:net';
import type { NetworkInterfaceInfo } from 'node:os';

// Marked pure, so that the init container's bundle leaves out these lists, which it never uses.
const forbidden = /* @__PURE__ */ blockList(
  ['0.0.0.0', 8],
  ['169.254.0.0', 16],
  ['224.0.0.0', 4],
  ['255.255.255.255', 32],
  ['::', 128],
  ['fe80::', 10],
  ['ff00::', 8],
);
const loopback = /* @__PURE__ */ blockList(['127.0.0.0', 8], ['::1', 128]);

function blockList(...subnets: readonly (readonly [base: string, prefix: number])[]): BlockList {
  const list = new BlockList();
  for (const [base, prefix] of subnets) {
    list.addSubnet(base, prefix, base.includes(':') ? 'ipv6' : 'ipv4');
  }
  return list;
}

/**
 * Why `ip` cannot be a pod's address, or undefined if it can. IPv4-mapped IPv6 addresses are
 * treated as IPv4.
 */
export function unfitPodIp(ip: string, allowLoopback = false): string | undefined {
  if (isIP(ip) === 0 || ip.includes('%')) return 'is not an IP address';
  const family = isIPv4(ip) ? 'ipv4' : 'ipv6';
  if (forbidden.check(ip, family)) return 'is link-local, unspecified or multicast';
  if (!allowLoopback && loopback.check(ip, family)) return 'is a loopback address';
  return undefined;
}

/** `host:port` for a URL: IPv6 addresses get brackets. */
export function hostPort(host: string, port: number): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

const HOST_PORT = /^(?:\[(?<bracketed>[^\]]*)\]|(?<bare>[^:]*)):(?<port>\d{1,5})$/;
const HIGHEST_PORT = 65_535;

/** Reads what `hostPort` writes. Undefined unless the host is an IP address without a zone. */
export function parseHostPort(text: string): HostPort | undefined {
  const groups = HOST_PORT.exec(text)?.groups;
  if (groups === undefined) return undefined;
  const { bracketed, bare = '' } = groups;
  const host = bracketed ?? bare;
  const port = Number(groups['port']);
  if (isIP(host) !== (bracketed === undefined ? 4 : 6) || host.includes('%')) return undefined;
  return port >= 1 && port <= HIGHEST_PORT ? { host, port } : undefined;
}

type Interfaces = Readonly<Record<string, readonly NetworkInterfaceInfo[] | undefined>>;

/** The addresses of this machine. Loopback addresses count only if there are no others. */
export function ownAddresses(interfaces: Interfaces): string[] {
  const all = Object.values(interfaces).flatMap((addresses) => addresses ?? []);
  const outer = all.filter(({ internal }) => !internal);
  return (outer.length > 0 ? outer : all).map(({ address }) => address);
}
