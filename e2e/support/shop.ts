/** The installation on which all guides build, and their Deployment `web` in the namespace `shop`. */

import assert from 'node:assert/strict';
import { parse, stringify } from 'yaml';
import { version } from '../../src/shared/base/version.ts';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { blocksIn, commandsIn } from '../../test/support/docs/markdown.ts';
import { type OpenBao, startOpenBao } from '../../test/support/real/openbao.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { IMAGES } from '../../tools/images/programs.ts';
import { ADDRESSES } from '../cluster/layout.ts';
import { onEachNode } from '../cluster/workers.ts';
import { CONTROLLERS } from './controllers.ts';
import { eventsIn } from './events.ts';
import { eventually } from './eventually.ts';
import { imageOf } from './images.ts';
import { kubectl } from './kubectl.ts';
import { isReady, type PodSeen, podsOf, runIn } from './pods.ts';
import { type Passage, passage, type Reader } from './reader.ts';
import { deleteNamespaces } from './users.ts';

export const SHOP = '--namespace=shop';
export const APPLY = 'kubernetes-vault apply -f access.yaml';
/** Helm alone, for a test that passes values with --set. `APPLY` refuses to drop those. */
export const UPGRADE = `helm upgrade kubernetes-vault deploy/helm/kubernetes-vault -n ${CONTROLLERS} --wait -f values.setup.yaml -f values.own.yaml`;
/** The flag for an installation whose folder already has secrets. */
export const ALL_NAMESPACES = "--namespaces '*'";
const REGISTRY = 'registry.example/team';

/** A container that only waits for its end. */
export const IDLE_APP = {
  name: 'web',
  image: imageOf('kubernetes-vault-sample-app'),
  command: [
    '/usr/bin/node',
    '--eval',
    "process.on('SIGTERM', process.exit); setInterval(() => {}, 1e6)",
  ],
};

/** Knows nothing of Vault, and meets the standard `restricted`. */
export const SERVING_APP = {
  name: 'web',
  image: imageOf('kubernetes-vault-sample-app'),
  command: [
    '/usr/bin/node',
    '--eval',
    `process.on('SIGTERM', () => { console.log('SIGTERM'); process.exit(0); });
    http.createServer((_, response) => { console.log('probed'); response.end(); }).listen(8080);`,
  ],
  securityContext: {
    runAsNonRoot: true,
    allowPrivilegeEscalation: false,
    capabilities: { drop: ['ALL'] },
    seccompProfile: { type: 'RuntimeDefault' },
  },
};

export function guide(name: string, heading: string): Passage {
  return { page: `docs/${name}.md`, heading };
}

/** The first YAML of a passage. */
export function shownIn(where: Passage): KubeObject {
  return parse(blocksIn(passage(where), 'yaml')[0] ?? '');
}

/** A guide's Deployment, with `SERVING_APP` as its only container. */
export function manifestOf(deployment: KubeObject, more: object = {}): string {
  deployment.spec.template.spec.containers = [{ ...SERVING_APP, ...more }];
  return stringify(deployment);
}

/** A Vault outside the cluster, with a private CA and a KV engine. The reader is its administrator. */
export async function existingVault(reader: Reader): Promise<OpenBao> {
  const vault = await startOpenBao({ address: ADDRESSES.node, tls: true });
  await administer(reader, vault);
  return vault;
}

/** Gives this Vault a KV engine, and makes the reader its administrator. */
export async function administer(reader: Reader, vault: OpenBao): Promise<void> {
  await vault.request('POST', 'sys/mounts/secret', { type: 'kv', options: { version: '2' } });
  reader.installs('vault', `'${findBinary('openbao')}'`);
  // OpenBao prefers its own variables, which a developer may have set.
  for (const prefix of ['VAULT', 'BAO']) {
    reader.exports({
      [`${prefix}_ADDR`]: vault.addr,
      [`${prefix}_CACERT`]: vault.caFile,
      [`${prefix}_TOKEN`]: vault.rootToken,
    });
  }
}

/** The nodes reach no registry, so their images get the names that a push would give them. */
export async function pushImages(reader: Reader, tag = version()): Promise<void> {
  await tagImages(REGISTRY, version(), tag);
  reader.exports({ REGISTRY });
}

/** Gives the nodes' images of a version their names in a registry. */
export async function tagImages(registry: string, built: string, tag = built): Promise<void> {
  for (const { name } of IMAGES) {
    const names = [`docker.io/library/${name}:${built}`, `${registry}/${name}:${tag}`];
    await onEachNode(['ctr', '--namespace=k8s.io', 'images', 'tag', '--force', ...names]);
  }
}

/** Follows named-approles.md up to the first app. */
export async function install(reader: Reader): Promise<void> {
  reader.hasOneValuesFile = true;
  await pushImages(reader);
  for (const heading of ['The AppRoles', "The controllers' policy", "The controllers' login"]) {
    await reader.types(guide('how-to/named-approles', heading));
  }
  const chart = commandsIn(passage(guide('how-to/named-approles', 'The chart')));
  assert.match(await reader.typed(`exec 2>&1\n${chart}`), /\D0 failed/);
}

/** Like `install`, and gives the AppRole `web` the policy of the first app. */
export async function installWithPolicy(reader: Reader): Promise<void> {
  await install(reader);
  const rule = 'path "secret/data/shop/*" { capabilities = ["read"] }';
  await reader.typed(`echo '${rule}' | vault policy write web -`);
}

/** The commands of install.md that follow those of make. A flag names the registry, so that a test can bring its own access file, or none. */
function installCommands(): string {
  const all = commandsIn(passage(guide('start/install', 'Run the installation commands')));
  return all.replace(/^make .*\n/gm, '').replace('-f access.yaml', '--registry "$REGISTRY"');
}

/** Types `installCommands`, and returns what the commands print. */
export async function installBySetup(reader: Reader, flags = ''): Promise<string> {
  reader.hasOneValuesFile = false;
  await pushImages(reader);
  return await reader.typed(`exec 2>&1\n${installCommands().trim()} ${flags}`);
}

/** Also cleans up after an installation that failed halfway. */
export async function uninstall(reader: Reader): Promise<void> {
  await reader.typed(`helm uninstall kubernetes-vault -n ${CONTROLLERS} --ignore-not-found`);
  const guard =
    '--selector=app.kubernetes.io/component in (rollouts-guard,healing-guard,real-secrets-guard)';
  await kubectl('delete', 'validatingadmissionpolicybindings,validatingadmissionpolicies', guard);
  await kubectl(
    'delete',
    'crds,clusterroles',
    '--selector=app.kubernetes.io/component=vaultsecrets',
  );
  await kubectl('delete', 'clusterrolebinding/kubernetes-vault-login', '--ignore-not-found');
  await deleteNamespaces('shop', CONTROLLERS);
}

/** The Deployment's only pod, once its first init container and its app have restarted so many times. */
export async function readyPod(restarts = '0 0', namespace = 'shop'): Promise<PodSeen> {
  await kubectl('rollout', 'status', '-n', namespace, 'deployment/web', '--timeout=2m');
  return await eventually(
    `the pod is ready after the restarts ${restarts}`,
    async () => {
      const [pod, other] = await podsOf(namespace, 'app=web');
      const statuses = [pod?.status.initContainerStatuses, pod?.status.containerStatuses];
      const counts = statuses.map((list) => list?.[0]?.restartCount).join(' ');
      return pod && !other && isReady(pod) && counts === restarts && pod;
    },
    120_000,
  );
}

export async function inApp(pod: PodSeen, expression: string): Promise<KubeObject> {
  return JSON.parse(await runIn(pod, `console.log(JSON.stringify(${expression}))`));
}

export function environmentOf(pod: PodSeen): Promise<KubeObject> {
  return inApp(pod, 'process.env');
}

/** Waits up to a minute for such a Warning Event. */
export async function warningOf(
  { metadata }: PodSeen,
  reason: string,
  text: RegExp,
): Promise<void> {
  const selector = `involvedObject.uid=${metadata.uid},reason=${reason},type=Warning`;
  await eventually(`the pod has an Event ${reason} that says ${text.source}`, async () =>
    text.test((await eventsIn(metadata.namespace, selector)).join('\n')),
  );
}
