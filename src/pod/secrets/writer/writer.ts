/**
 * The writer is the sidecar in the pod of the chart vault-secrets. It logs in and reports problems like any other, but
 * writes real Kubernetes Secrets instead of files (docs/adr/0031-real-secrets.md).
 */
import { setMaxListeners } from 'node:events';
import { pause } from '../../../shared/base/clock.ts';
import type {
  PodSecrets,
  PodSecretsDeps,
  SecretRotation,
  TokenState,
  VaultAccess,
} from '../../pod-secrets.ts';
import { SecretReader } from '../read/reader.ts';
import type { Entry } from './entries.ts';
import { EntryKeeper } from './entry-keeper.ts';
import { secretsApi } from './secrets-api.ts';

/** Each entry that is refreshed at the same time takes a connection to Vault and one to the API server. */
const MAX_CONCURRENT_REFRESHES = 4;

/** @param listFile the chart's list of entries, in JSON */
export function planWriter(deps: PodSecretsDeps, listFile: string): PodSecrets {
  const api = secretsApi(deps.environment, deps.readFile);
  const entries: readonly Entry[] = JSON.parse(deps.readFile(listFile));
  const keepers = entries.map((entry) => new EntryKeeper(deps, api, entry));
  return {
    // The sidecar starts without waiting for any Secret, because the leader hears only of a started sidecar's problems.
    write: async (access) => ({
      shortestTtlMs: Infinity,
      expiring: [],
      hasLeases: false,
      problems: [],
      keepFresh: (token, signal) => keepSecrets({ ...deps, access, token, signal }, keepers),
    }),
    // The readiness probe of the chart's own container asks this, so that `helm --wait` waits for the Secrets.
    async answerLiveness() {
      const unwritten = keepers.flatMap((keeper) => keeper.unwritten());
      return unwritten.length === 0 ? undefined : `not written yet: ${unwritten.join(', ')}`;
    },
    // There are no files and no variables.
    discard() {},
    kubeletProblem: () => undefined,
  };
}

interface KeepDeps extends PodSecretsDeps {
  readonly access: VaultAccess;
  readonly token: TokenState;
  /** Aborts when the sidecar stops using the token. */
  readonly signal: AbortSignal;
}

function keepSecrets(deps: KeepDeps, keepers: readonly EntryKeeper[]): SecretRotation {
  const { clock, settings, token, signal } = deps;
  const access = { ...deps.access, serviceAccountLogin: settings.serviceAccountLogin };
  const inTurn = concurrencyLimit(MAX_CONCURRENT_REFRESHES);
  const keep = async (keeper: EntryKeeper) => {
    const reader = new SecretReader(deps, access);
    for (;;) {
      const nextAt = await inTurn(() => keeper.refresh(reader));
      // The token may have been revoked. If it is valid, one entry's denial is no reason to restart the writer.
      if (keeper.problems().some(({ reason }) => reason === 'denied'))
        await token.onDenial(async () => false);
      await pause(clock, nextAt - clock.now(), signal);
    }
  };
  setMaxListeners(0, signal);
  Promise.all(keepers.map(keep)).catch((error: unknown) => {
    if (!signal.aborted) throw error;
  });
  return {
    problems: () => keepers.flatMap((keeper) => keeper.problems()),
    overdueExpiresInMs() {
      const overdue = keepers.flatMap((keeper) => keeper.overdueMs());
      return overdue.length === 0 ? undefined : Math.min(...overdue);
    },
    requiredCapabilities: () => [],
    dependsOnToken: () => false,
    save() {},
  };
}

function concurrencyLimit(max: number): <T>(work: () => Promise<T>) => Promise<T> {
  const waiting: (() => void)[] = [];
  let pending = 0;
  return async (work) => {
    if (++pending > max) await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return await work();
    } finally {
      pending -= 1;
      waiting.shift()?.();
    }
  };
}
