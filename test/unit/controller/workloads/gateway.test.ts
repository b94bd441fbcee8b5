import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readMetadata } from '../../../../src/controller/workloads/observe/kv-metadata.ts';
import { listLeases } from '../../../../src/controller/workloads/observe/lease-list.ts';
import { systemClock } from '../../../../src/shared/base/clock.ts';
import { createVaultClient } from '../../../../src/shared/vault/client/vault-client.ts';
import { answeringServer, json } from '../../../support/servers/answering-server.ts';

test("a gateway's 404 means neither that a secret is deleted, nor that all leases are revoked", async (t) => {
  const body = { message: 'no Route matched with those values', request_id: '6d1f0c2e' };
  await using gateway = await answeringServer(() => json(body, 404));
  const vault = createVaultClient({ address: gateway.origin }, systemClock);
  const temporary = { retryable: true };
  await assert.rejects(readMetadata(vault, 'secret/metadata/db', 0, t.signal), temporary);
  await assert.rejects(listLeases(vault, 'sys/leases/lookup/database/creds/web/'), temporary);
});
