/** What the guide on certificates says about Vault's storage. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { commandsIn, sectionOf } from '../../../support/docs/markdown.ts';
import { shared } from '../../../support/installation/shared.ts';
import { startOpenBao } from '../../../support/real/openbao.ts';
import { Administrator } from '../../../support/setup.ts';
import { until } from '../../../support/until.ts';

type Answer = { data: { keys: string[]; certificate: string; serial_number: string } };

const vault = await shared(startOpenBao());
const administrator = new Administrator(vault);
const guide = readFileSync('docs/how-to/certificates.md', 'utf8');
await administrator.types(commandsIn(sectionOf(guide, 'Prepare Vault')));

const post = (path: string, body: object) => vault.request<Answer>('POST', `pki/${path}`, body);
const issue = (ttl: string) => post('issue/shop.api', { common_name: 'api.shop.svc', ttl });
const stored = async () => (await vault.request<Answer>('LIST', 'pki/certs')).data.keys;

test('Vault removes the expired certificates of 30 pods, and keeps the CA and a valid one', async () => {
  await issue('1h');
  const before = await stored();
  for (let pod = 0; pod < 30; pod += 1) await issue('1s');
  assert.equal((await stored()).length, before.length + 30);
  // Only the times differ from the guide. Vault looks once a minute whether a run is due.
  const backoff = { min_startup_backoff_duration: '1s', max_startup_backoff_duration: '2s' };
  await post('config/auto-tidy', { interval_duration: '1s', safety_buffer: '1s', ...backoff });
  await until('they are gone', async () => (await stored()).length === before.length, 300_000);
  assert.deepEqual(await stored(), before);
});

test('with no_store, a certificate is not listed, and its serial number does not revoke it', async () => {
  await administrator.types('vault patch pki/roles/shop.api no_store=true');
  const before = await stored();
  const { certificate, serial_number } = (await issue('1h')).data;
  assert.deepEqual(await stored(), before);
  await assert.rejects(post('revoke', { serial_number }), /not found/);
  await post('revoke', { certificate });
});
