/** The first start of the cluster's writer. It gets servers of its own, because the other rows share an unchanged cluster. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { forEachAtOnce } from '../../test/support/for-each-at-once.ts';
import { builtProgram } from '../../test/support/installation/programs.ts';
import { startControlPlane } from '../../test/support/real/control-plane.ts';
import { createAll } from '../../test/support/real/kube-objects.ts';
import { startOpenBao } from '../../test/support/real/openbao.ts';
import { kvOn } from '../../test/support/setup.ts';
import { watchCopies } from '../operator/copies.ts';
import { installWriter, vaultSecretFor } from '../operator/ours.ts';
import {
  type Change,
  createNamespace,
  REQUESTS_AT_ONCE,
  secretsOf,
  writeSecret,
} from '../operator/stage.ts';
import { copying, newFolder } from './baselines.ts';
import { distantVault } from './distant-vault.ts';
import { times } from './inputs.ts';
import type { Job, Pair } from './job.ts';
import type { Stage } from './stage.ts';

export const OBJECTS = 1_500;
const IN_EACH_NAMESPACE = 5;

/** The writer never exits. This shell leaves its PID in the file `$0`, and waits until it is killed. */
const UNTIL_KILLED = '"$@" >"$0.log" 2>&1 & echo $! >"$0"; wait $!; [ $? = 137 ] || cat "$0.log"';

export async function writersStart(stage: Stage): Promise<Pair> {
  const { undo, dist } = stage;
  const program = builtProgram('kubernetes-vault-writer', dist);
  const [plane, vault] = [undo.use(await startControlPlane()), undo.use(await startOpenBao())];
  const proxy = undo.use(await distantVault(vault.addr));
  const lab = { folder: () => newFolder(stage) };
  const namespaces = times(OBJECTS / IN_EACH_NAMESPACE, (at) => `team-${at}`);
  const secrets = secretsOf({ namespaces, names: times(IN_EACH_NAMESPACE, (at) => `app-${at}`) });
  const written: Change[] = [];

  await kvOn(vault);
  const [{ command, args, env, log }] = await Promise.all([
    installWriter({ plane, vault, lab, intervalSeconds: 60 }, proxy.url, program),
    forEachAtOnce(namespaces, REQUESTS_AT_ONCE, (name) => createNamespace({ plane }, name)),
  ]);
  await forEachAtOnce(secrets, REQUESTS_AT_ONCE, async (secret) => {
    written.push(await writeSecret(vault, secret));
    await createAll(plane, [vaultSecretFor(secret)]);
  });

  const copies = watchCopies({ plane, undo });
  const pidFile = `${log}.pid`;
  const ours: Job = {
    command: ['sh', '-c', UNTIL_KILLED, pidFile, command, ...args],
    variables: { ...env, KUBECONFIG: undefined, VAULT_ADDR: undefined, VAULT_TOKEN: undefined },
    proxy,
    async meanwhile(signal) {
      await Promise.race([copies.delaysOf('ours', written), once(signal, 'abort')]).finally(() => {
        if (!signal.aborted) process.kill(Number(readFileSync(pidFile, 'utf8')), 'SIGKILL');
      });
    },
    // The shell prints the log of a writer that has ended by itself.
    verify: (stdout) => assert.equal(stdout, ''),
  };
  return [ours, () => ({ ...copying(plane, proxy.url, vault.rootToken, OBJECTS), proxy })];
}
