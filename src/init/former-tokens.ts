import { Secret } from '../base/secret.ts';
import type { VaultClient } from '../vault/client/vault-client.ts';
import type { ClientToken } from '../vault/token.ts';
import type { OwnPod } from './pod.ts';
import { revoke } from './retry.ts';
import { fromUnixTime, type StateFile, stateFile, toUnixTime } from './state-file.ts';

/** What the file holds of a token. */
interface FormerToken extends Omit<ClientToken, 'token'> {
  readonly token: string;
  /** In Unix time. */
  readonly endsAt: number;
  readonly isInUse: boolean;
}

/**
 * The tokens that the sidecar has replaced, and that have not expired yet. The app may still hold one, or its leases, so
 * such a token is revoked only when the pod ends.
 */
export class FormerTokens {
  readonly #pod: OwnPod;
  readonly #file: StateFile;
  #tokens: readonly FormerToken[];

  constructor(pod: OwnPod) {
    this.#pod = pod;
    this.#file = stateFile(pod, 'former-tokens.json');
    this.#tokens = (this.#file.read()?.['tokens'] ?? []) as FormerToken[];
  }

  /** @param endsAt on the clock */
  add(token: ClientToken, endsAt: number, isInUse: boolean): void {
    // A batch token cannot be revoked.
    if (token.accessor === '') return;
    const saved = { token: token.token.reveal(), endsAt: toUnixTime(this.#pod.clock, endsAt) };
    this.#keep([...this.#valid(), { ...token, ...saved, isInUse }]);
  }

  /** A failure is only logged, because these tokens are no longer renewed. */
  async revoke(vault: VaultClient, which: 'unused' | 'all'): Promise<void> {
    const due = this.#valid().filter(({ isInUse }) => which === 'all' || !isInUse);
    const revokeOne = async (one: FormerToken) => {
      const token = { ...one, token: new Secret(one.token) };
      const isRevoked = await revoke(this.#pod, vault, token, { isFormer: true });
      if (isRevoked) this.#keep(this.#tokens.filter((other) => other !== one));
    };
    await Promise.all(due.map(revokeOne));
  }

  #valid(): FormerToken[] {
    const { clock } = this.#pod;
    return this.#tokens.filter(({ endsAt }) => fromUnixTime(clock, endsAt) > clock.now() + 1_000);
  }

  #keep(tokens: readonly FormerToken[]): void {
    this.#tokens = tokens;
    this.#file.write(() => ({ tokens }));
  }
}
