import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { copyFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { parse } from 'yaml';
import { describeCredential } from '../../../src/sample/describe-credential.ts';
import { blocksIn } from '../../support/docs/markdown.ts';
import type { Controller } from '../../support/installation/controller.ts';
import { type Installation, startInstallation } from '../../support/installation/installation.ts';
import { builtProgram } from '../../support/installation/programs.ts';
import { aPod } from '../../support/kube/pods.ts';
import { PodOnNode } from '../../support/kubelet/pod-on-node.ts';
import { podWriter } from '../../support/kubelet/pod-writer.ts';
import { Program } from '../../support/program.ts';
import { within } from '../../support/until.ts';

const ROOT = join(import.meta.dirname, '../../..');
const ROLE = 'web';
/** Vault's address in every manifest. */
const VAULT_ADDR = 'https://vault.vault:8200';

interface Volume {
  readonly name: string;
  readonly emptyDir?: object;
  readonly configMap?: { readonly name: string };
}

interface Container {
  readonly name: string;
  readonly env?: readonly { readonly name: string; readonly value: string }[];
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
}

interface PodManifest {
  readonly metadata: { readonly name: string; readonly namespace: string };
  readonly spec: {
    readonly initContainers: readonly [Container];
    readonly containers: readonly [Container];
    readonly volumes: readonly Volume[];
  };
}

let home: Installation;
let controller: Controller;

before(async () => {
  home = await startInstallation({ tls: true });
  controller = await home.controller();
});

after(() => home[Symbol.asyncDispose]());

for (const page of ['docs/guide/init-container.md']) {
  test(`${page}: the pod’s app gets a token from a Vault with a private CA`, async () => {
    const [shown = ''] = blocksIn(readFileSync(join(ROOT, page), 'utf8'), 'yaml');
    const pod: PodManifest = parse(shown);
    const volumes = mountable(pod);
    await runInitContainer(pod, volumes);
    const [app] = pod.spec.containers;
    const printed = describeCredential((name) => {
      const file = onDisk(`/var/run/secrets/boostport.com/${name}`, app, volumes);
      return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
    });
    assert.match(printed, /^Found Vault token/);
    const { namespace, name } = pod.metadata;
    await home.servers.plane.request('DELETE', `/api/v1/namespaces/${namespace}/pods/${name}`);
  });
}

/** Creates the pod unchanged, and runs its init container like a kubelet. */
async function runInitContainer(
  pod: PodManifest,
  volumes: ReadonlyMap<string, string>,
): Promise<void> {
  const { metadata, spec } = pod;
  const [init] = spec.initContainers;
  const variables = new Map(init.env?.map(({ name, value }) => [name, value]));
  assert.equal(variables.get('VAULT_ADDR'), VAULT_ADDR);
  const { plane, vault } = home.servers;
  // The role_id is part of the manifest, so this Vault's role gets that one.
  const roleId = { role_id: variables.get('VAULT_ROLE_ID') };
  await vault.request('POST', `auth/approle/role/${ROLE}/role-id`, roleId);

  await plane.request('POST', `/api/v1/namespaces/${metadata.namespace}/pods`, pod);
  const ip = home.anotherIp();
  const node = new PodOnNode(
    aPod(metadata).annotated(ROLE, init.name).withIp(ip),
    podWriter(plane),
  );
  const written = [...variables].map(([name, value]) => [name, onDisk(value, init, volumes)]);
  const program = new Program({
    name: metadata.name,
    file: builtProgram('kubernetes-vault-init'),
    environment: {
      ...Object.fromEntries(written),
      VAULT_ADDR: vault.addr,
      CREDENTIALS_PATH: onDisk('/var/run/secrets/boostport.com', init, volumes),
      LISTEN_ADDRESS: ip,
    },
  });
  await node.runs(program);
  const code = await within('the init container has ended', node.ended, 20_000).catch(String);
  assert.equal(code, 0, `${program.printed}\n${controller.printed}`);
}

/** The pod's volumes by name, each with its folder here. A ConfigMap has Vault's CA. */
function mountable({ metadata, spec }: PodManifest): ReadonlyMap<string, string> {
  return new Map(
    spec.volumes.map(({ name, configMap }) => {
      const path = home.file(`${metadata.name}-${randomBytes(4).toString('hex')}-${name}`);
      mkdirSync(path);
      if (configMap) copyFileSync(home.servers.vault.caFile, join(path, 'ca.crt'));
      return [name, path];
    }),
  );
}

/** Replaces a path in a container by the one on this machine. Other texts stay unchanged. */
function onDisk(
  text: string,
  { volumeMounts }: Container,
  volumes: ReadonlyMap<string, string>,
): string {
  const mount = volumeMounts.find(({ mountPath }) => `${text}/`.startsWith(`${mountPath}/`));
  if (mount === undefined) return text;
  const path = volumes.get(mount.name);
  assert.ok(path, `there is no volume ${mount.name}`);
  return path + text.slice(mount.mountPath.length);
}
