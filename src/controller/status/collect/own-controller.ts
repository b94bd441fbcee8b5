/** What a controller knows at first hand: who leads, and its own health, fitness and credentials. */

import { type ChainLink, noticePeriod } from '../../../shared/base/certificate-chain.ts';
import type { Clock } from '../../../shared/base/clock.ts';
import { podOfHolder } from '../../../shared/kube/leader-lease.ts';
import type { ReadinessCheck } from '../../../shared/telemetry/health.ts';
import type { MemoryMonitor } from '../../../shared/telemetry/memory-monitor.ts';
import type { OwnChains } from '../../../shared/telemetry/metrics/certificate-expiry.ts';
import { UNFIT_REASONS, type UnfitReason } from '../../../shared/wire/unfit.ts';
import { type ControllerStatus, type Leadership, type OwnCredential, timeText } from '../status.ts';

interface Fitness {
  readonly unfitness: { readonly reason: UnfitReason; readonly detail: string } | undefined;
  readonly steppedAside: { readonly reason: UnfitReason; readonly at: number } | undefined;
}

export interface OwnController {
  readonly clock: Clock;
  readonly election: {
    leader():
      | { readonly identity: string; readonly isUs: boolean; readonly since: number }
      | undefined;
  };
  readonly fitness: Fitness;
  readonly memory: MemoryMonitor;
  readonly checks: readonly ReadinessCheck[];
  readonly roster: {
    readonly self: { readonly pod: string };
    /** The identities of the last two leaders. */
    readonly leaders: readonly string[];
  };
  readonly vault: { tokenLeftMs(): number; tokenLifetimeMs(): number | undefined };
  readonly chains: () => OwnChains;
}

export function leadership({ election, roster, clock }: OwnController): Leadership | null {
  const leader = election.leader();
  // After a restart, the Lease still names the previous process of this pod.
  if (leader === undefined || (podOfHolder(leader.identity) === roster.self.pod && !leader.isUs)) {
    return null;
  }
  const previous = roster.leaders.findLast((identity) => identity !== leader.identity);
  return {
    pod: podOfHolder(leader.identity),
    since: timeText(clock.wallClock() + leader.since - clock.now()),
    previous: previous === undefined ? null : podOfHolder(previous),
  };
}

export function ownStatus(own: OwnController, node: string | undefined): ControllerStatus {
  const { roster, checks, fitness, clock } = own;
  return {
    pod: roster.self.pod,
    unreachable: null,
    checks: checks.map((check) => {
      const state = check.state();
      return { name: check.name, problem: state === 'ok' ? null : state.reason };
    }),
    credentials: [...ownToken(own), ...ownCertificates(own)],
    memory: own.memory.states(),
    ...fitnessStatus(fitness, node, clock),
  };
}

function ownToken({ vault, clock }: OwnController): OwnCredential[] {
  const leftMs = vault.tokenLeftMs();
  if (Number.isNaN(leftMs)) return [];
  const lifetimeMs = vault.tokenLifetimeMs() ?? 0;
  const expires = leftMs === Infinity ? null : timeText(clock.wallClock() + leftMs);
  return [{ name: 'Vault token', expires, expiresSoon: leftMs <= noticePeriod(lifetimeMs) }];
}

/** Lists each chain from its root to its leaf. */
function ownCertificates({ chains, clock }: OwnController): OwnCredential[] {
  const { vault, client, metrics } = chains();
  const listed = (chain: readonly ChainLink[], leaf: string, ca: string) =>
    chain.toReversed().map(({ name, isCa, notAfter, warnAt }) => ({
      name: isCa ? `${ca} "${name}"` : leaf,
      expires: timeText(notAfter),
      expiresSoon: warnAt <= clock.wallClock(),
    }));
  const clientName = client[0]?.name ? ` "${client[0].name}"` : '';
  return [
    ...listed(vault, "Vault's certificate", "Vault's CA"),
    ...listed(client, `Client certificate${clientName}`, "Client certificate's CA"),
    ...listed(metrics, 'Metrics certificate', "Metrics certificate's CA"),
  ];
}

function fitnessStatus(
  { unfitness, steppedAside }: Fitness,
  node: string | undefined,
  clock: Clock,
): Pick<ControllerStatus, 'unfit' | 'steppedAside'> {
  const unfit = unfitness && {
    reason: unfitness.reason,
    message: `cannot ${UNFIT_REASONS[unfitness.reason].cannot}: ${unfitness.detail}`,
    remedy: UNFIT_REASONS[unfitness.reason].advice(node),
  };
  const aside = steppedAside && {
    time: timeText(clock.wallClock() + steppedAside.at - clock.now()),
    reason: steppedAside.reason,
    message: `could not ${UNFIT_REASONS[steppedAside.reason].cannot}`,
  };
  return { unfit: unfit ?? null, steppedAside: aside ?? null };
}
