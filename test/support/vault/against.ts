import assert from 'node:assert/strict';
import { systemClock } from '../../../src/shared/base/clock.ts';
import {
  createVaultClient,
  type VaultClient,
} from '../../../src/shared/vault/client/vault-client.ts';
import { answeringServer, type Reaction } from '../servers/answering-server.ts';
import { OWN_TOKEN } from './vault-answers.ts';

/** Calls `use` with a Vault that always answers in this way. Returns its result and the request. */
export async function against<Args extends unknown[], T>(
  answer: Reaction,
  use: (vault: VaultClient, ...args: Args) => Promise<T>,
  ...args: Args
) {
  await using server = await answeringServer(() => answer);
  const vault = createVaultClient({ address: server.origin, token: () => OWN_TOKEN }, systemClock);
  const result = await use(vault, ...args);
  const [request = assert.fail('no request was made')] = server.requests;
  const body: unknown = request.body === '' ? undefined : JSON.parse(request.body);
  return { result, ...request, body, token: request.headers['x-vault-token'] };
}
