/** Why a controller is unfit to lead. The leader writes the reason into its Lease, so the names never change. */

export const UNFIT_REASONS = {
  vault: {
    cannot: 'use Vault',
    ask: 'nobody',
    advice: (node = 'its node') =>
      `check that Vault is unsealed, that the controllers can authenticate to it, that its certificate is trusted, and that ${node} can reach it`,
  },
  watch: {
    cannot: 'keep up with the changes of pods',
    ask: 'platform',
    advice: (node = 'its node') =>
      `check that each API server can read pods from etcd, and that no proxy between ${node} and the API servers buffers responses`,
  },
  nodes: {
    cannot: 'reach any controller on another node',
    ask: 'nobody',
    advice: (node = 'its node') =>
      `check the network and its MTU between ${node} and the other controllers' nodes, and that their peer port is open`,
  },
} as const;

export type UnfitReason = keyof typeof UNFIT_REASONS;

export function isUnfitReason(text: string): text is UnfitReason {
  return Object.hasOwn(UNFIT_REASONS, text);
}
