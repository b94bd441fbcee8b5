import type { AgentOptions } from 'node:http';
import net, { isIP } from 'node:net';
import { Secret } from './secret.ts';

/** For a proxy to connect. Node waits for it even after the request has ended. */
export const PROXY_DEADLINE_MS = 10_000;

export interface WebProxy {
  /** With its user name and password. */
  readonly url: Secret;
  /** For messages: the proxy without its password, and the setting that names it. */
  readonly name: string;
}

/**
 * The variable that names the proxy for this address, by the rules of Go's net/http. Node's agents can
 * connect through a proxy, but their NO_PROXY knows no CIDR ranges.
 */
export function proxyVariable(environment: NodeJS.ProcessEnv, url: URL): string | undefined {
  const named = (name: string) => [name, name.toLowerCase()].find((one) => environment[one]);
  const variable = named(url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY');
  if (variable === undefined) return undefined;
  return isExcluded(url, environment[named('NO_PROXY') ?? ''] ?? '') ? undefined : variable;
}

/** Undefined if the text is not the address of an http:// or https:// proxy. */
export function parseProxy(setting: string, text = ''): WebProxy | undefined {
  try {
    const url = new URL(text.includes('://') ? text : `http://${text}`);
    // Node decodes them, too, and throws.
    decodeURIComponent(url.username + url.password);
    if (url.protocol !== 'http:' && url.protocol !== 'https:') return undefined;
    return { url: new Secret(url.href), name: `the proxy ${url.origin} (${setting})` };
  } catch {
    return undefined;
  }
}

/** The options for an agent that sends every request through the proxy. */
export function throughProxy(proxy: WebProxy | undefined): AgentOptions {
  const url = proxy?.url.reveal();
  return url === undefined ? {} : { proxyEnv: { HTTP_PROXY: url, HTTPS_PROXY: url } };
}

/** Whether NO_PROXY names the host. This machine itself is never asked for through a proxy. */
function isExcluded(url: URL, direct: string): boolean {
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1').replace(/\.$/, '');
  if (host === 'localhost' || host === '::1' || /^127\.[\d.]+$/.test(host)) return true;
  const port = url.port || (url.protocol === 'https:' ? '443' : '80');
  return direct.split(',').some((entry) => isNamed(host, port, entry.trim().toLowerCase()));
}

function isNamed(host: string, port: string, entry: string): boolean {
  if (entry === '' || entry === '*') return entry === '*';
  if (entry.includes('/')) return isAmong(host, entry);
  // An IPv6 address is in brackets if a port follows it.
  const [, name = entry, onlyPort = ''] = /^(\[.*\]|[^:]*)(?::([^:]*))?$/.exec(entry) ?? [];
  if (onlyPort !== '' && onlyPort !== port) return false;
  const ip = name.replace(/^\[(.*)\]$/, '$1');
  if (isIP(ip) !== 0) return isAmong(host, `${ip}/${isIP(ip) === 4 ? 32 : 128}`);
  const domain = name.replace(/^\*(?=\.)/, '').replace(/\.$/, '');
  if (domain === '' || isIP(host) !== 0) return false;
  return domain.startsWith('.')
    ? host.endsWith(domain)
    : host === domain || host.endsWith(`.${domain}`);
}

const FAMILY = { 4: 'ipv4', 6: 'ipv6' } as const;

function isAmong(host: string, range: string): boolean {
  const [base = '', prefix = ''] = range.split('/', 2);
  const family = isIP(base);
  const hostFamily = isIP(host);
  if (family === 0 || hostFamily === 0 || !/^\d{1,3}$/.test(prefix)) return false;
  if (Number(prefix) > (family === 4 ? 32 : 128)) return false;
  // Not imported by name: Node loads the class when it is first read, and few init containers need it.
  const list = new net.BlockList();
  list.addSubnet(base, Number(prefix), FAMILY[family as 4 | 6]);
  return list.check(host, FAMILY[hostFamily as 4 | 6]);
}
