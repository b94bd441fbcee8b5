/** Causes each outage of the guide, checks what the guide promises meanwhile, and types its repair. */

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import type { Output } from '../../../test/support/execute.ts';
import { kill } from '../../cluster/harm.ts';
import { CONTROLLERS } from '../../support/controllers.ts';
import { eventually } from '../../support/eventually.ts';
import { isReady, type PodSeen, podsOf } from '../../support/pods.ts';
import { passage } from '../../support/reader.ts';
import { environmentOf, guide, warningOf } from '../../support/shop.ts';
import {
  type AuditedInstallation,
  createPod,
  PASSWORD,
  readingPod,
  runPod,
  startedPod,
  USER_OF_COPY,
} from './audited-installation.ts';

const section = (heading: string) => guide('how-to/vault-outage', heading);
const DIAGNOSIS = section('2. Find the cause');
const PATIENCE_MS = 180_000;

interface Outage {
  readonly name: string;
  /** The heading that the guide's table should lead to. */
  readonly heading: string;
  cause(): Promise<void>;
  repair(): Promise<void>;
}

export function outageGuide(installation: AuditedInstallation): void {
  const { admin } = installation;

  async function unseal(): Promise<void> {
    // The command asks for the key only at a terminal.
    admin.substitutes(/operator unseal$/m, `$& ${installation.vault.unsealKey}`);
    assert.match(await admin.types(section('Vault is sealed')), /^Sealed +false/m);
  }

  async function goThrough({ name, heading, cause, repair }: Outage): Promise<void> {
    const running = await runPod('shop', `before-${name}`, readingPod());
    const containersBefore = await controllerContainers();
    await cause();
    try {
      await eventually(
        'the alert’s metric is 0 in all controllers',
        () => allReportVaultUp(0),
        PATIENCE_MS,
      );
      await createPod('shop', `during-${name}`, readingPod());
      await assertSurvivesRestart(running);
      const user = await runPod('shop', `copy-${name}`, USER_OF_COPY);
      assert.equal((await environmentOf(user)).password, PASSWORD);
      const [waiting = assert.fail()] = await podsOf('shop', `app=during-${name}`);
      await warningOf(waiting, 'VaultSecretFailed', /Vault/);
      assert.equal(waiting.status.phase, 'Pending');
      const report = await admin.types(DIAGNOSIS).catch(({ stdout }: Output) => stdout);
      assert.equal(headingFor(report), heading, report);
    } finally {
      await repair();
    }

    const started = await startedPod('shop', `during-${name}`);
    assert.equal((await environmentOf(started)).PASSWORD, PASSWORD);
    await eventually(
      'the alert’s metric is 1 in all controllers',
      () => allReportVaultUp(1),
      PATIENCE_MS,
    );
    const verify = async () => {
      const output = await admin.types(section('4. Verify the recovery'));
      assert.match(output, /\D0 failed/);
      assert.doesNotMatch(output.slice(output.indexOf('0 failed')), /→/);
      return true;
    };
    await eventually('the doctor and status report no problem', verify, PATIENCE_MS, 5_000);
    assert.deepEqual(await controllerContainers(), containersBefore);
  }

  test('apps outlast a sealed Vault, and the guide ends the outage', () =>
    goThrough({
      name: 'sealed',
      heading: 'Vault is sealed',
      cause: () => installation.vault.seal(),
      repair: unseal,
    }));

  test('apps outlast a crashed Vault, and the guide ends the outage', () =>
    goThrough({
      name: 'crashed',
      heading: 'Vault is unreachable',
      cause: () => installation.vault.kill(),
      async repair() {
        await assert.rejects(admin.types(section('Vault is unreachable')), /connection refused/);
        await installation.vault.start({ sealed: true });
        await unseal();
      },
    }));

  test('apps outlast a full audit disk, and the guide ends the outage', async (t) => {
    const { vault } = installation;
    const log = admin.path('disk', 'audit.log');
    await admin.typed('mkdir disk archive; mount -t tmpfs -o size=16m tmpfs disk');
    t.after(() => admin.typed('umount --lazy disk'));
    await admin.typed(`ln -sf ${log} ${vault.auditFile}; kill -HUP ${vault.pid}`);
    await eventually('Vault logs to the small disk', async () => existsSync(log));
    admin.substitutes(/\/var\/log\/vault/, 'disk');
    admin.substitutes(/\/mnt\/archive/, 'archive');
    admin.installs('pidof', `sh -c 'echo ${vault.pid}'`);

    await goThrough({
      name: 'full',
      heading: 'The audit disk is full',
      async cause() {
        await assert.rejects(admin.typed(`head -c 17M /dev/zero >> ${log}`), /No space left/);
        await assert.rejects(vault.request('GET', 'sys/mounts'), /internal error/);
        const serverLog = join(dirname(vault.auditFile), 'openbao.log');
        assert.match(readFileSync(serverLog, 'utf8'), /failed to audit/);
        await vault.request('GET', 'sys/health');
        assert.match(await admin.typed('vault status'), /^Sealed +false/m);
      },
      async repair() {
        await admin.types(section('The audit disk is full'));
      },
    });
    await admin.typed(`grep -q before-full archive/audit-*.log; grep -q during-full ${log}`);
  });
}

/** Where the guide's table sends a reader who has this report of the doctor. */
function headingFor(report: string): string | undefined {
  const [firstFailure = ''] = /✗.*/.exec(report) ?? [];
  const rows = [...passage(DIAGNOSIS).matchAll(/^\| `(.+?)`.*\| \[(.+)\]/gm)];
  return rows.find(([, text = '']) => firstFailure.includes(text))?.[2];
}

async function assertSurvivesRestart({ metadata: { name } }: PodSeen): Promise<void> {
  await kill('shop', name, 'kubernetes-vault', 'SIGKILL');
  await kill('shop', name, 'web', 'SIGKILL');
  const restarted = await eventually('the app and its sidecar have restarted', async () => {
    const [pod = assert.fail()] = await podsOf('shop', `app=${name}`);
    const { initContainerStatuses = [], containerStatuses = [] } = pod.status;
    const containers = [...initContainerStatuses, ...containerStatuses];
    return containers.every(({ restartCount }) => restartCount > 0) && isReady(pod) && pod;
  });
  assert.equal((await environmentOf(restarted)).PASSWORD, PASSWORD);
}

function controllers(): Promise<readonly PodSeen[]> {
  return podsOf(CONTROLLERS, 'pod-template-hash');
}

async function controllerContainers(): Promise<(string | undefined)[]> {
  return (await controllers()).map(({ status }) => status.containerStatuses?.[0]?.containerID);
}

async function allReportVaultUp(value: 0 | 1): Promise<boolean> {
  const scrape = async ({ status }: PodSeen) =>
    (await fetch(`http://${status.podIP}:9102/metrics`)).text();
  const pages = await Promise.all((await controllers()).map(scrape));
  return (
    pages.filter((page) => page.includes(`\nkubernetesvault_vault_up ${value}\n`)).length === 3
  );
}
