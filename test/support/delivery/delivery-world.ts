import assert from 'node:assert/strict';
import type { VaultErrorKind } from '../../../src/shared/vault/client/vault-error.ts';
import { PUSH_DEADLINE_MS, type Result } from '../../../src/shared/wire/push-answer.ts';
import type { PodBuilder } from './pods.ts';
import { type Call, leading, REFUSED, type Rig, replied, vaultError } from './rig.ts';

/** How the process at a pod's address behaves. Times in ms. */
export interface Peer {
  /** How long the TLS handshake takes, unless the peer never answers or refuses the connection. */
  readonly connects: number | 'never' | 'refused';
  /** How long the answer takes after the handshake. */
  readonly answers?: number | 'never';
  readonly result?: Result;
}

export const GOOD: Peer = { connects: 2, answers: 20, result: 'exchanged' };

/** Returns the error with which Vault answers a mint for the role, or undefined if the mint succeeds. */
type VaultModel = (role: string) => VaultErrorKind | undefined;

const FAILS_AFTER_MS = { never: 3_000, refused: 1 };
/** Vault serves one request at a time, about 1,250 a second, and each takes another 4 ms on the network. */
const VAULT_SERVICE_MS = 0.8;
const VAULT_WAY_MS = 4;
/** The delay between a container's exit and the watch event that reports it. */
const STATUS_MS = 30;

/** A leader whose calls are answered by models of Vault and of init containers, for thousands of pods. */
export async function deliveryWorld(vault?: VaultModel) {
  const pods = new Map<string | undefined, Peer & { readonly pod: PodBuilder }>();
  const at = (ip: string) => pods.get(ip) ?? assert.fail(`nothing is at ${ip}`);
  let vaultFreeAt = 0;
  const askVault = (answer: () => void) => {
    vaultFreeAt = Math.max(rig.now, vaultFreeAt) + VAULT_SERVICE_MS;
    rig.clock.callAt(vaultFreeAt + VAULT_WAY_MS, answer);
  };
  const rig: Rig = await leading([], {
    ttlMs: 5_000,
    onCall: {
      mint(call) {
        const failure = vault?.(call.role.name);
        askVault(() => call.end(failure === undefined ? rig.tokenFor(call) : vaultError(failure)));
      },
      destroy: (call) => askVault(() => call.end(undefined)),
      isGone: (call) => askVault(() => call.end(false)),
      lookUpSelf: (call) => askVault(() => call.end(undefined)),
      push: (call) => receive(rig, call, at(call.ip)),
      probe(call) {
        const { connects } = at(call.ip);
        if (typeof connects === 'number')
          after(rig, connects, () => call.end({ kind: 'listening' }));
        else after(rig, FAILS_AFTER_MS[connects], () => call.end(REFUSED));
      },
    },
  });
  const arrive = (pod: PodBuilder, peer = GOOD) => {
    const facts = pod.facts();
    pods.set(facts.ips[0], { ...peer, pod });
    rig.controller.take({ kind: 'pod', facts });
  };
  return { rig, arrive };
}

function receive(rig: Rig, push: Call<'push'>, peer: Peer & { readonly pod: PodBuilder }): void {
  const { pod, connects, answers = 'never', result = 'exchanged' } = peer;
  const fail = () => push.end(rig.broken(push.token));
  if (typeof connects !== 'number') return after(rig, FAILS_AFTER_MS[connects], fail);
  after(rig, connects, () => push.connect());
  if (answers === 'never') return after(rig, connects + PUSH_DEADLINE_MS, fail);
  after(rig, connects + answers, () => push.end(replied(result)));
  const exit = () => rig.controller.take({ kind: 'pod', facts: pod.ended(0).facts() });
  if (result === 'exchanged') after(rig, connects + answers + STATUS_MS, exit);
}

function after({ clock }: Rig, ms: number, happen: () => void): void {
  clock.callAt(clock.now() + ms, happen);
}
