import assert from 'node:assert/strict';
import { parseDocument } from 'yaml';
import type { Image } from '../../../support/installation/image.ts';
import { sharedInstallation } from '../../../support/installation/installation.ts';
import type { Pod } from '../../../support/installation/pod.ts';
import { builtProgram } from '../../../support/installation/programs.ts';
import { Program } from '../../../support/program.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { createAll } from '../../../support/real/kube-objects.ts';
import { until } from '../../../support/until.ts';
import { type OldManifest, podOf, readManifest, rulesOfTheGuide } from './manifest.ts';
import { setUpVault } from './old-vault.ts';

/** The controllers' namespace, and Vault's address in their configuration. */
const PLACES = {
  'quick-start': { namespace: 'default', vaultAddr: 'http://vault:8200' },
  'secured-external-ca': { namespace: 'security', vaultAddr: 'https://vault.security:8200' },
};

export type OldInstallation = Awaited<ReturnType<typeof oldInstallation>>;

/**
 * A cluster and a Vault that were set up for the original by its manifests, with our programs in place of its
 * images. Other differences from the manifests replace what a node has: addresses, free ports, and mounts.
 */
export async function oldInstallation(manifest: OldManifest) {
  const { namespace, vaultAddr } = PLACES[manifest];
  const tls = vaultAddr.startsWith('https:');
  const home = await sharedInstallation({ plane: startControlPlane(), tls, bare: { namespace } });
  const { plane, vault } = home.servers;
  const oldVault = await setUpVault(vault);
  const objects = readManifest(manifest, oldVault);
  await createAll(plane, objects);
  const { container, environment } = podOf(objects, 'kubernetes-vault');
  /** The controller's only mount. */
  const mount = home.file('mount');
  let pods = 0;

  /** The text, or the configuration in it, with addresses, ports and paths of this machine. */
  const onThisMachine = (written: string): string => {
    const text = written.replaceAll(container.volumeMounts[0].mountPath, mount);
    if (!text.includes('kubernetes:')) return text;
    const document = parseDocument(text.replaceAll(vaultAddr, vault.addr));
    document.setIn(['prometheus', 'address'], '127.0.0.1');
    document.setIn(['prometheus', 'port'], home.ports.metrics);
    document.setIn(['health', 'port'], home.ports.health);
    document.setIn(['peerPort'], home.ports.peer);
    return document.toString();
  };
  const files = objects.find(({ kind }) => kind === 'ConfigMap')?.data ?? {};
  for (const name in files) home.write(`mount/${name}`, onThisMachine(files[name]));
  for (const [name, text] of Object.entries(environment)) environment[name] = onThisMachine(text);

  /** The controller's answer to a readiness probe. */
  const readiness = async () => (await fetch(`${home.endpoints.health}/readyz?verbose`)).text();
  return {
    ...{ home, plane, vault, oldVault, objects, readiness },
    addRulesOfTheGuide: () => createAll(plane, rulesOfTheGuide(namespace)),
    /** Starts the Deployment's controller, or another command in its place, such as `doctor`. */
    async start(...command: readonly string[]): Promise<Program> {
      const program = new Program({
        name: command[0] ?? 'controller',
        file: builtProgram('kubernetes-vault'),
        args: [...command, ...(container.args ?? [])],
        // It looks for files in its mount, like /kubernetes-vault in the image.
        cwd: mount,
        environment: { ...environment, ...(await home.controllerEnvironment()) },
      });
      home.printed.add(program.name, () => program.printed);
      return program;
    },
    isReady: () =>
      until('the controller is ready', async () => {
        assert.match(await readiness(), /readyz check passed/);
        return true;
      }),
    /** A pod of the sample app's Deployment, whose init container has not started yet. */
    createPod(): Promise<Pod> {
      const { namespace, template, environment } = podOf(objects, 'sample-app');
      pods += 1;
      const metadata = { ...template.metadata, namespace, name: `sample-app-${pods}` };
      return home.createPodFrom({ ...template, metadata }, environment);
    },
    /** The same with a running init container, by default ours. */
    async pod(image?: Image): Promise<Pod> {
      const pod = await this.createPod();
      await pod.start(image);
      return pod;
    },
  };
}
