/**
 * Looks up the controllers' addresses. The usual `dns.lookup` can't be cancelled, and a process waits for it before it
 * exits. In a pod that may not reach DNS, that would hold up the app for many seconds.
 */
import { Resolver } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { ReadFile } from '../../shared/base/user-text.ts';
import { tryOr } from '../base/files.ts';

const DNS_TIMEOUT_MS = 2_000;

/** Returns one lookup for each address family, so that a family without an answer doesn't delay the other. */
export function findControllers(host: string, readFile: ReadFile): Promise<string[]>[] {
  if (isIP(host) !== 0) return [Promise.resolve([host])];
  const name = fullName(host, readFile);
  const resolver = new Resolver({ timeout: DNS_TIMEOUT_MS, tries: 1 });
  return [resolver.resolve4(name), resolver.resolve6(name)];
}

/** A Resolver uses no search list, so this adds the cluster's domain to a name such as `NAME.NAMESPACE.svc`. */
export function fullName(host: string, readFile: ReadFile): string {
  return host.endsWith('.svc') ? `${host}.${clusterDomain(readFile) ?? 'cluster.local'}` : host;
}

/** The kubelet begins the search list with `NAMESPACE.svc.DOMAIN svc.DOMAIN`. */
function clusterDomain(readFile: ReadFile): string | undefined {
  const config = tryOr('', () => readFile('/etc/resolv.conf'));
  return /^search.*?[ \t]svc\.(?!svc\.)(\S+)/m.exec(config)?.[1];
}
