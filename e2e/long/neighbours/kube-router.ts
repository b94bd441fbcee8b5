import { chmodSync, globSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { command } from '../../../test/support/network/own-network.ts';
import { findBinary } from '../../../test/support/real/process/binaries.ts';
import { ServerProcess } from '../../../test/support/real/process/server-process.ts';
import { ScratchFolder } from '../../../test/support/real/scratch-folder.ts';
import { ADDRESSES, FIRST_NODE, files, logOf } from '../../cluster/layout.ts';

/** Has the real kube-router enforce NetworkPolicies on the first node. Unlike our own rules, it rejects what it forbids. */
export async function startKubeRouter(): Promise<AsyncDisposable> {
  const folder = new ScratchFolder('kube-router');
  installIptables(folder);
  const rules = () => command(folder.file('iptables-save'));
  const server = new ServerProcess({
    name: 'kube-router',
    path: 'env',
    args: [
      `PATH=${folder.path}:${dirname(findBinary('ipset'))}:${process.env['PATH']}`,
      findBinary('kube-router'),
      '--run-firewall',
      '--run-router=false',
      '--run-service-proxy=false',
      `--kubeconfig=${files.adminKubeconfig()}`,
      `--hostname-override=${FIRST_NODE.name}`,
      `--service-cluster-ip-range=${ADDRESSES.services}`,
    ],
    cwd: folder.path,
    log: logOf(FIRST_NODE, 'kube-router'),
  });
  await server.ready(async () => (await rules()).includes('KUBE-POD-FW-'));
  return {
    async [Symbol.asyncDispose]() {
      await server.stop();
      await command(folder.file('iptables'), '--flush');
    },
  };
}

/** An iptables that is only unpacked lacks the names of its commands, and must be told where its extensions are. */
function installIptables(folder: ScratchFolder): void {
  const xtables = findBinary('xtables');
  const [extensions] = globSync(join(dirname(xtables), 'packages/usr/lib/*/xtables'));
  const variable = extensions ? `XTABLES_LIBDIR='${extensions}'` : '';
  for (const name of ['iptables', 'iptables-save', 'iptables-restore']) {
    const script = `#!/bin/sh\n${variable} exec '${xtables}' ${name} "$@"\n`;
    chmodSync(folder.write(name, script), 0o755);
  }
}
