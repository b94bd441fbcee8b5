import net, { isIP } from 'node:net';
import { Secret } from '../../base/secret.ts';
import { cleanText } from '../../base/user-text.ts';

/** A route to Vault that is not the usual, direct one. */
export interface Route {
  /** With its user name and password. Undefined: the variable is ignored, and the route is direct. */
  readonly proxy: Secret | undefined;
  /** The proxy without its password, and the variable that names it. Empty without a proxy. */
  readonly through: string;
  /** For the log and the doctor. */
  readonly notice: string;
}

/** Undefined: directly, and no variable says otherwise. */
export type FindRoute = (url: URL) => Route | undefined;

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Follows HTTPS_PROXY, HTTP_PROXY and NO_PROXY as Go's clients do (golang.org/x/net/http/httpproxy).
 * Node's agents connect to a proxy, but their NO_PROXY knows no CIDR ranges.
 * VAULT_PROXY_ADDR overrides all three, as in Vault's own client.
 */
export function routesOf(environment: Environment): FindRoute {
  const forVault = cleanText(environment['VAULT_PROXY_ADDR'] ?? '');
  if (forVault !== '') return () => routeOver('VAULT_PROXY_ADDR', forVault, 'unset that variable');
  const named = (name: string) =>
    [name, name.toLowerCase()].find((variable) => Boolean(environment[variable]));
  const variables = { 'https:': named('HTTPS_PROXY'), 'http:': named('HTTP_PROXY') };
  const direct = environment[named('NO_PROXY') ?? ''] ?? '';
  return (url) => {
    const variable = variables[url.protocol === 'https:' ? 'https:' : 'http:'];
    if (variable === undefined || isExcluded(url, direct)) return undefined;
    return routeOver(variable, environment[variable] ?? '', `add ${url.hostname} to NO_PROXY`);
  };
}

function routeOver(variable: string, text: string, toAvoid: string): Route {
  const proxy = URL.parse(text.includes('://') ? text : `http://${text}`);
  if (proxy === null || !isUsable(proxy)) {
    const notice = `${variable} is ignored, and Vault reached directly: it is not the address of an http:// or https:// proxy`;
    return { proxy: undefined, through: '', notice };
  }
  const through = `the proxy ${proxy.origin} (${variable})`;
  const notice = `Vault is reached through ${through}; to reach it directly, ${toAvoid}`;
  return { proxy: new Secret(proxy.href), through, notice };
}

function isUsable({ protocol, username, password }: URL): boolean {
  try {
    // Node decodes them, too, and throws.
    decodeURIComponent(username + password);
    return protocol === 'http:' || protocol === 'https:';
  } catch {
    return false;
  }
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
  const [family, hostFamily] = [isIP(base), isIP(host)];
  if (family === 0 || hostFamily === 0 || !/^\d{1,3}$/.test(prefix)) return false;
  if (Number(prefix) > (family === 4 ? 32 : 128)) return false;
  // Not imported by name: Node loads the class when it is first read, and few init containers need it.
  const list = new net.BlockList();
  list.addSubnet(base, Number(prefix), FAMILY[family as 4 | 6]);
  return list.check(host, FAMILY[hostFamily as 4 | 6]);
}
