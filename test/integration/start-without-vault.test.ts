/** Controllers that start while they cannot use Vault, as after a power cut. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Status } from '../../src/controller/status/status.ts';
import { electionByRaft } from '../support/installation/fleet.ts';
import { type Installation, startInstallation } from '../support/installation/installation.ts';
import type { Pod } from '../support/installation/pod.ts';
import { messageFor } from '../support/messages.ts';
import { freePort } from '../support/real/process/free-port.ts';
import { scrape } from '../support/telemetry/scrape.ts';
import { until } from '../support/until.ts';

const SEALED = messageFor('VaultSecretFailed', 'vault-unavailable, sealed');
const UNREACHABLE = messageFor('VaultSecretFailed', 'vault-unavailable, unreachable');
const NO_TOKEN = messageFor('VaultSecretFailed', 'vault-unavailable, token-invalid');

async function warningOf(
  { servers, printed }: Installation,
  pod: Pod,
  words: RegExp,
): Promise<void> {
  const path = `/api/v1/namespaces/shop/events?fieldSelector=involvedObject.uid%3D${pod.uid}`;
  const isWarned = async () => {
    const { items } = await servers.plane.request<{ items: { message: string }[] }>('GET', path);
    return assert.match(items.map(({ message }) => message).join('\n'), words) ?? true;
  };
  await until(`${pod.name} has the Event ${words}`, isWarned, 40_000).catch((cause) => {
    throw new Error(`the programs printed:\n${[...printed.all().values()].join('')}`, { cause });
  });
}

async function readiness({ endpoints }: Installation): Promise<number> {
  return (await scrape(`${endpoints.health}/readyz`)).status;
}

function inPod(name: string) {
  return { environment: { HOSTNAME: name, POD_IP: '127.0.0.1' } };
}

// Each test waits for seconds until its controller leads, so they run side by side.
describe('a controller that starts without Vault', { concurrency: true }, () => {
  for (const engine of ['lease', 'raft']) {
    test(`S15 tells pods that Vault is sealed, and serves them after the unseal (${engine})`, async () => {
      await using home = await startInstallation({ persistent: true });
      const { vault } = home.servers;
      const election =
        engine === 'raft' ? await electionByRaft({ insecure: true }) : { election: engine };
      const former = await home.startController({ election }, inPod('former'));
      await former.says({ msg: /^this controller became the leader/ }, 40_000);
      await former.kill();
      await vault.seal();

      const status = { port: await freePort() };
      await home.startController({ election, status }, inPod('next'));
      const pod = await home.pod();
      await warningOf(home, pod, SEALED);
      const { text } = await scrape(`http://127.0.0.1:${status.port}/status.json`);
      assert.equal((JSON.parse(text) as Status).leader?.pod, 'next');
      assert.equal(await readiness(home), 503, 'a rolling update must not go on');

      await vault.unseal();
      await pod.served();
      await until('it is ready', async () => (await readiness(home)) === 200);
    });
  }

  test('S15 tells pods that Vault is unreachable, and still exits if its token then proves invalid', async () => {
    await using home = await startInstallation({ persistent: true });
    await home.servers.vault.kill();
    const controller = await home.startController({ vault: { token: 'hvs.never-issued' } });
    await warningOf(home, await home.pod(), UNREACHABLE);
    await home.servers.vault.start();
    await controller.says({ msg: /^fatal error: Vault does not accept the controller's token/ });
    assert.equal(await controller.ended, 1);
  });

  test('S15 tells pods that Vault is sealed if it has yet to fetch the CA from there', async () => {
    await using home = await startInstallation({ tls: true });
    await home.servers.vault.seal();
    await home.startController({ vault: { tls: { vaultCABackends: ['pki'] } } });
    await warningOf(home, await home.pod(), SEALED);
  });

  test('S14 tells pods that Vault refuses its login', async () => {
    await using home = await startInstallation();
    const auth = await home.ownAppRole('controller', {});
    await home.servers.vault.request('DELETE', 'auth/approle/role/controller');
    await home.startController({ vault: { token: undefined, auth } });
    await warningOf(home, await home.pod(), NO_TOKEN);
  });

  test('S14 corrects the warning if Vault refuses its login only after a silence', async () => {
    await using home = await startInstallation();
    const { vault } = home.servers;
    const auth = await home.ownAppRole('controller', {});
    await vault.request('DELETE', 'auth/approle/role/controller');
    vault.pause();
    const controller = await home.startController({ vault: { token: undefined, auth } });
    const pod = await home.pod();
    await controller.says({ pod: pod.name, reason: 'vault-unavailable' }, 40_000);
    vault.resume();
    await warningOf(home, pod, NO_TOKEN);
  });
});
