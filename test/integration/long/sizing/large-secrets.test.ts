/** With the default memory limit, the largest secrets that are accepted also fit, while all of them change. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { InitContainer } from '../../../support/init/init-container.ts';
import { asInImage } from '../../../support/init/init-image.ts';
import { secretsVault } from '../../../support/init/secrets-vault.ts';
import { shared } from '../../../support/installation/shared.ts';
import { until } from '../../../support/until.ts';
import { Container } from './container.ts';

const LIMIT_MIB = 128;
const rig = await shared(secretsVault({ tls: true }));

const asField = (path: string) => `${path}#value`;
const asTemplate = (path: string) => `{{ with secret "${path}" }}{{ .Data.data.value }}{{ end }}`;
const namesOf = (count: number) => Array.from({ length: count }, (_, at) => `large-${at}`);

async function putAll(count: number, letter: string): Promise<string> {
  const value = letter.repeat(1_000_000);
  for (const name of namesOf(count)) await rig.put(`shop/${name}`, { value });
  return value;
}

/** Like a pod's volumes, the directories are in memory, and so count towards the container's limit. */
async function startPod(count: number, line: typeof asField, hasSidecar: boolean) {
  await using stack = new AsyncDisposableStack();
  const volumes = mkdtempSync('/dev/shm/kubernetes-vault-');
  stack.defer(() => rmSync(volumes, { recursive: true }));
  const [files, state] = [join(volumes, 'files'), join(volumes, 'state')];
  for (const folder of [files, state]) mkdirSync(folder);
  const { command, args } = stack.use(new Container(LIMIT_MIB)).node([]);
  const small = ['a', 'b', 'c', 'd'].map((name) => `small-${name}`);
  for (const name of small) await rig.put(`shop/${name}`, { value: 'small' });
  const names = [...small, ...namesOf(count)].slice(0, 100);
  const lines = names.map((name) => `${name} = ${line(`secret/data/shop/${name}`)}`);
  const ofSidecar = { KEEP_RENEWING: 'true', STATE_PATH: state, SUBPATH_COPY: 'true' };
  const environment = {
    ...asInImage(),
    VAULT_ROLE_ID: rig.approle.roleId('shop'),
    VAULT_ADDR: rig.vault.addr,
    VAULT_CACERT: rig.vault.caFile,
    VAULT_SECRETS: lines.join('\n'),
    CREDENTIALS_PATH: files,
    ...(hasSidecar && { ...ofSidecar, SECRETS_REFRESH: '2s' }),
  };
  const init = stack.use(await InitContainer.listening({ node: [command, ...args], environment }));
  const reply = await init.push(await rig.approle.push('shop'));
  const started = stack.move();
  return {
    answer: reply.kind === 'answered' && (reply.diagnosis?.mistakes?.[0]?.kind ?? reply.result),
    has: (value: string) =>
      namesOf(count).every((name) => readFileSync(join(files, name), 'utf8') === value),
    [Symbol.asyncDispose]: () => started.disposeAsync(),
  };
}

for (const { what, line, hasSidecar, count } of [
  { what: 'a sidecar with fields', line: asField, hasSidecar: true, count: 11 },
  { what: 'a sidecar with templates', line: asTemplate, hasSidecar: true, count: 8 },
  { what: 'an init container with fields', line: asField, hasSidecar: false, count: 37 },
  { what: 'an init container with templates', line: asTemplate, hasSidecar: false, count: 28 },
]) {
  test(`${what} has room for ${count} secrets of 1 MB`, async () => {
    await putAll(count, 'a');
    await using pod = await startPod(count, line, hasSidecar);
    assert.equal(pod.answer, 'exchanged');
    for (const letter of hasSidecar ? 'bcd' : '') {
      const value = await putAll(count, letter);
      await until('all files have changed', () => pod.has(value));
    }
  });

  test(`${what} refuses one more, or 100, without being killed`, async () => {
    await putAll(100, 'a');
    for (const tooMany of [count + 1, 100]) {
      await using pod = await startPod(tooMany, line, hasSidecar);
      assert.equal(pod.answer, 'secrets-too-large');
    }
  });
}
