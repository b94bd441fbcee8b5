import type { X509Certificate } from 'node:crypto';
import type { PeerCertificate } from 'node:tls';
import { inBackground } from '../../base/background.ts';
import { type ChainLink, chainOf, presentedBy } from '../../base/certificate-chain.ts';
import { type Clock, pause } from '../../base/clock.ts';
import { apiUrl } from '../../wire/vault-address.ts';
import { type AgentOptions, trustedCas, type VaultAgents } from '../client/http-agents.ts';
import { roundTrip } from '../client/http-round-trip.ts';
import { commonHeaders } from '../client/vault-client.ts';
import type { VaultTrust } from './trust.ts';

interface ServedChainDeps {
  readonly address: string;
  readonly clock: Clock;
  readonly trust: Pick<VaultTrust, 'pem' | 'ready'>;
  readonly newAgents: (options: Pick<AgentOptions, 'onHandshake'>) => VaultAgents;
}

export interface ServedChain extends Disposable {
  /** As of the last successful handshake. It is empty before that, and for an http:// address. */
  current(): readonly ChainLink[];
}

const EVERY_MS = 60_000;
const DEADLINE_MS = 10_000;

/**
 * Follows the certificate chain that Vault serves, with a connection of its own each time. Other connections stay open
 * or resume their TLS session, so they would never see a renewed certificate. Vault doesn't audit `sys/health`.
 */
export function followServedChain(deps: ServedChainDeps): ServedChain {
  const { address, clock, trust, newAgents } = deps;
  const url = apiUrl(address, 'sys/health');
  if (url.protocol === 'http:') return { current: () => [], [Symbol.dispose]() {} };
  let chain: readonly ChainLink[] = [];
  let served: PeerCertificate | undefined;
  let trusted: { readonly pem: string | undefined; readonly cas: X509Certificate[] } | undefined;
  const agents = newAgents({
    onHandshake(peer) {
      served = peer;
    },
  });
  const check = async (signal: AbortSignal) => {
    await trust.ready;
    const pem = trust.pem();
    const call = { method: 'GET', url, headers: commonHeaders(undefined), signal } as const;
    await roundTrip(clock, agents, { ...call, deadlineAt: clock.now() + DEADLINE_MS });
    if (trusted === undefined || trusted.pem !== pem) trusted = { pem, cas: trustedCas(pem) };
    if (served) chain = chainOf(presentedBy(served), trusted.cas);
  };
  const running = inBackground(async (signal) => {
    for (;;) {
      // The controller's other requests report why Vault can't be reached.
      await check(signal).catch(() => {});
      await pause(clock, EVERY_MS, signal);
    }
  });
  return { current: () => chain, [Symbol.dispose]: () => running[Symbol.dispose]() };
}
