import { readHead } from '../../shared/base/read-head.ts';
import {
  EXPIRY_PATH,
  FROM_LEADER_HEADER,
  LEADER_WITHOUT_VAULT,
  parseExpiry,
} from '../../shared/wire/expiry.ts';
import { LIST_FAILING_HEADER, MAX_FAILING_BYTES } from '../../shared/wire/failing-secrets.ts';
import { MAX_ANSWER_BYTES } from '../../shared/wire/push-answer.ts';
import {
  LIST_SECRETS_HEADER,
  type ListSize,
  MAX_LIST_BYTES,
} from '../../shared/wire/secret-changes.ts';
import type { PushTarget } from '../delivery/eligibility.ts';
import { type ConnectionDeps, connectToPod } from '../delivery/pod-connection.ts';
import type { SidecarAnswer } from './problems.ts';

const DEADLINE_MS = 5_000;

interface AskOptions {
  /** Only the leader sets this. A sidecar that needs a new token restarts once the leader can use Vault. */
  readonly leader?: { readonly canUseVault: boolean };
  /** Asks a writer for its Secrets too. */
  readonly list?: ListSize | undefined;
}

/**
 * Asks a pod's sidecar for its expiry report, which includes its problems. Returns undefined if it does not answer. The
 * sidecar's self-signed certificate is not verified, which is safe because neither the request nor the answer contains a secret.
 */
export async function askSidecar(
  sidecar: PushTarget,
  deps: ConnectionDeps & AskOptions,
): Promise<SidecarAnswer | undefined> {
  using connection = connectToPod(sidecar, DEADLINE_MS, deps);
  try {
    await connection.secured;
    const headers = {
      ...(deps.leader && {
        [FROM_LEADER_HEADER]: deps.leader.canUseVault ? 'true' : LEADER_WITHOUT_VAULT,
      }),
      ...(deps.list && { [LIST_SECRETS_HEADER]: deps.list, [LIST_FAILING_HEADER]: 'true' }),
    };
    const response = await connection.request({ method: 'GET', path: EXPIRY_PATH, headers });
    if (response.statusCode !== 200) return undefined;
    const listBytes = deps.list ? MAX_LIST_BYTES[deps.list] + MAX_FAILING_BYTES : 0;
    const text = await readHead(response, MAX_ANSWER_BYTES + listBytes);
    return { ...parseExpiry(text), at: deps.clock.wallClock() };
  } catch {
    return undefined;
  }
}
