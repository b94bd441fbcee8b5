/** A tag is published, and someone without a clone installs, upgrades and uninstalls from its files by typing the manual's commands. */

import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, describe, test } from 'node:test';
import { stringify } from 'yaml';
import { version } from '../../../src/shared/base/version.ts';
import { blocksIn, commandsIn, commandsOfSteps } from '../../../test/support/docs/markdown.ts';
import {
  FORMER_VERSION,
  formerCheckout,
  formerDist,
  formerImages,
} from '../../../test/support/former/former-dist.ts';
import { quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { type Registry, startRegistry } from '../../../test/support/real/registry.ts';
import { IMAGES } from '../../../tools/images/programs.ts';
import { importImages } from '../../cluster/import-images.ts';
import { installCommandsOf } from '../../headlines/installation.ts';
import { CONTROLLERS } from '../../support/controllers.ts';
import { reportIfFailed } from '../../support/diagnostics.ts';
import { kubectl } from '../../support/kubectl.ts';
import { nothingLeft, objectsOfCluster } from '../../support/leftovers.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import type { PodSeen } from '../../support/pods.ts';
import { passage, Reader } from '../../support/reader.ts';
import {
  APPLY,
  environmentOf,
  existingVault,
  guide,
  readyPod,
  SHOP,
  shownIn,
  tagImages,
  uninstall,
} from '../../support/shop.ts';
import { deleteNamespaces, restart } from '../../support/users.ts';
import { ARCHITECTURE, FAKE_GITHUB, GH, runBuildJob, runPublishJob } from './workflow.ts';

const VERSION = version();
const ARCHIVE = `kubernetes-vault-${VERSION}-linux-${ARCHITECTURE}.tar.gz`;
const PUBLISHED = join(FAKE_GITHUB, `v${VERSION}`, 'published');
const INSTALL = commandsIn(passage(guide('how-to/from-release', 'Install')));

const reader = new Reader();
let vault: OpenBao;
let registry: Registry;
let signed = '';

before(async () => {
  registry = await startRegistry();
  await runBuildJob(registry);
});
after(() => registry[Symbol.asyncDispose]());

async function repositoriesWithVersion(): Promise<string[]> {
  const found: string[] = [];
  for (const name of (await registry.get<{ repositories: string[] }>('_catalog')).repositories) {
    const { tags } = await registry.get<{ tags: string[] }>(`${name}/tags/list`);
    if (tags.includes(VERSION)) found.push(name);
  }
  return found;
}

describe('the release workflow', () => {
  test('publishes no version if GitHub, an upload or the signing fails', async () => {
    await assert.rejects(
      runPublishJob(registry, { failingGh: 'view' }),
      quoting('tools/release/publish', 'Cannot tell', /.*HTTP 502/),
    );
    await assert.rejects(runPublishJob(registry, { failingGh: 'create' }), /HTTP 502/);
    const sign = (): never => assert.fail('Feature not available');
    await assert.rejects(runPublishJob(registry, { sign }), /Feature not available/);
    assert.deepEqual(await repositoriesWithVersion(), []);
    assert.ok(!existsSync(PUBLISHED));
  });

  test('publishes everything when it is run again, even after its last command has failed, and overwrites nothing', async () => {
    const sign = (subjects: string): void => {
      signed = subjects;
    };
    await assert.rejects(runPublishJob(registry, { sign, failingGh: 'edit' }), /HTTP 502/);
    // A changed label gives each image another digest.
    const rebuild = `sed -i 's/image.licenses":"A/image.licenses":"a/g' ./*.tar; sha256sum ./*.tar > SHA256SUMS`;
    await assert.rejects(
      runPublishJob(registry, { rebuild }),
      quoting('tools/release/publish', 'from another build'),
    );
    const chart = () => registry.get(`team/charts/kubernetes-vault/manifests/${VERSION}`);
    const first = await chart();
    await runPublishJob(registry);
    assert.deepEqual(await chart(), first);
    const images = IMAGES.map(({ name }) => name);
    assert.deepEqual(
      await repositoriesWithVersion(),
      ['charts/kubernetes-vault', 'charts/vault-secrets', ...images].map((name) => `team/${name}`),
    );
    const archives = [
      'kubernetes-vault-cli',
      'kubernetes-vault',
      'vault-secrets',
      'deploy',
      'manual',
    ];
    const files = [
      ...archives.map((name) => `${name}-${VERSION}.tgz`),
      ...['base', 'monitoring', 'quick-start', 'secured-external-ca'].map((name) => `${name}.yaml`),
      ...images.map((name) => `${name}-${VERSION}-linux-${ARCHITECTURE}.cdx.json`),
      `kubernetes-vault-${VERSION}-linux-${ARCHITECTURE}.tar`,
      ARCHIVE,
      'images.txt',
      'SHA256SUMS',
    ];
    assert.deepEqual(new Set(readdirSync(PUBLISHED)), new Set(files));
    assert.deepEqual(
      new Set(signed.match(/(?<=^[0-9a-f]{64} {2}).*/gm)),
      new Set([...files, ...images.map((name) => `${registry.host}/team/${name}`)]),
    );
  });

  test('refuses to change a published version', async () => {
    await assert.rejects(
      runPublishJob(registry),
      quoting('tools/release/publish', 'is already published, and was left unchanged'),
    );
    assert.ok(existsSync(PUBLISHED));
  });
});

/** Types commands with the reader's own values in place of the examples. */
function type(commands: string): Promise<string> {
  const own = commands.replace(/=(USER|PASSWORD)\b/g, '=$$LOGIN_$1').replaceAll('OWNER', 'team');
  // The shell would go on after a failure before &&.
  return reader.typed(
    `exec 2>&1\n${own.replaceAll(' && ', '\n').replaceAll('ghcr.io', registry.host)}`,
  );
}

function follow(page: string, heading: string): Promise<string> {
  return type(commandsIn(passage(guide(page, heading))));
}

async function deployFirstApp(): Promise<string> {
  const app = guide('start/first-app', 'The first app');
  reader.saves(app);
  const [prepare = '', deploy = ''] = blocksIn(passage(app), 'sh');
  await type(prepare);
  await kubectl('wait', SHOP, '--for=create', 'serviceaccount/default');
  await follow('start/install', 'imagePullSecrets for apps');
  return await type(deploy);
}

/** Installs the last release from its clone, and copies the configuration files from there. */
async function installLastRelease(): Promise<void> {
  const clone = await formerCheckout(reader.path());
  for (const archive of await formerImages()) await importImages(archive);
  await tagImages(`${registry.host}/team`, FORMER_VERSION);
  const login = commandsIn(
    passage(guide('start/install', 'Your registry requires authentication')),
  );
  reader.installs(
    'kubernetes-vault',
    `'${process.execPath}' '${await formerDist()}/kubernetes-vault.mjs'`,
  );
  await type(`cd ${clone}
    echo "registry: $REGISTRY" > access.yaml
    ${login}${installCommandsOf(clone)}
    cp access.yaml values*.yaml ..`);
  await reader.typed('rm bin/kubernetes-vault');
}

function controllersImage(): Promise<string> {
  const image = '--output=jsonpath={.spec.template.spec.containers[0].image}';
  return kubectl('get', 'deployment/kubernetes-vault', '-n', CONTROLLERS, image);
}

async function clusterName(): Promise<string> {
  return /^(\S+)-pods\//m.exec(await type('vault auth list'))?.[1] ?? assert.fail();
}

async function initVersionOf({ metadata }: PodSeen): Promise<string | undefined> {
  const image = '--output=jsonpath={.spec.initContainers[0].image}';
  return (await kubectl('get', SHOP, `pod/${metadata.name}`, image)).split(':').at(-1);
}

describe('a user without a clone', {
  skip: !isOwnCluster() && 'needs the registry on the node',
}, () => {
  let emptyCluster: readonly string[];
  let builtInPolicies: string;
  afterEach(reportIfFailed);
  before(async () => {
    emptyCluster = await objectsOfCluster();
    vault = await existingVault(reader);
    builtInPolicies = await reader.typed('vault policy list');
    await reader.typed('rm -r bin/kubernetes-vault deploy');
    reader.installs('gh', `'${GH}'`);
    reader.exports({
      FAKE_GITHUB,
      PATH: `${reader.path('.local/bin')}:${process.env['PATH']}`,
      HOME: reader.path(),
      ARCHIVE,
      REGISTRY: `${registry.host}/team`,
      LOGIN_USER: registry.user,
      LOGIN_PASSWORD: registry.password,
      SSL_CERT_FILE: registry.caFile,
      HELM_REGISTRY_CONFIG: reader.path('logins.json'),
    });
  });
  after(async () => {
    await uninstall(reader);
    await vault[Symbol.asyncDispose]();
  });

  test('installs the signed images', async (t) => {
    await follow('how-to/from-release', 'Get the files');
    await follow('how-to/install-cli', 'Verify');
    await follow('how-to/install-cli', 'Install');
    await follow('start/install', 'Your registry requires authentication');
    const printed = await type(INSTALL);
    assert.match(printed, /\D0 failed/);
    t.diagnostic(printed);
    const id = '--output=jsonpath={.items[0].status.containerStatuses[0].imageID}';
    const [name, digest] = (await kubectl('get', 'pods', '-n', CONTROLLERS, id)).split('@sha256:');
    assert.ok(signed.includes(`${digest}  ${name}\n`), `${name} ${digest}`);
  });

  test('gives the first app and the sample chart their secrets', async () => {
    assert.match(await deployFirstApp(), /DB_PASSWORD: +7 characters/);
    reader.saves(guide('how-to/charts', 'Try a sample chart'));
    assert.match(await follow('how-to/charts', 'Try a sample chart'), /^password\nusername$/m);
  });

  test('installs both charts from the registry without naming it, and has the page that their notes name', async () => {
    const chart = (name: string): string => `oci://$REGISTRY/charts/${name} --version ${VERSION}`;
    const printed = await type(`
      helm registry login ${registry.host} -u "$LOGIN_USER" --password-stdin <<< "$LOGIN_PASSWORD"
      kubernetes-vault setup > setup.sh && sh setup.sh --as-given
      helm upgrade kubernetes-vault ${chart('kubernetes-vault')} -n ${CONTROLLERS} --wait -f values.setup.yaml -f values.own.yaml
      helm install secrets ${chart('vault-secrets')} ${SHOP} --wait \\
        --set secrets.db.from=secret/apps/shop/db --set 'imagePullSecrets[0].name=registry'`);
    assert.doesNotMatch(await type('cat values.*.yaml'), /imageRegistry/);
    assert.equal(await controllersImage(), `${registry.host}/team/kubernetes-vault:${VERSION}`);
    const password = await kubectl('get', SHOP, 'secret/db', '--output=jsonpath={.data.password}');
    assert.equal(atob(password), 'example');
    for (const page of printed.match(/docs\/\S+(?=\.md)/g) ?? assert.fail()) {
      assert.ok(existsSync(reader.path(`${page}.md`)), page);
      assert.ok(existsSync(reader.path(`site/${page}.html`)), page);
    }
  });

  test('shares a secret by a grant', async () => {
    await follow('how-to/access', 'Store the secret');
    const { grants } = shownIn(guide('how-to/access', 'Add a grant'));
    reader.writes('access.yaml', stringify({ registry: `${registry.host}/team`, grants }));
    assert.match(await follow('how-to/access', 'Apply a change'), /\D0 failed/);
    const metadata = shownIn(guide('how-to/access', 'Use the secret'));
    const patch = JSON.stringify({ spec: { template: { metadata } } });
    await kubectl('patch', SHOP, 'deployment/web', '--patch', patch);
    assert.equal((await environmentOf(await readyPod())).MAIL_PASSWORD, 'example');
  });

  test('removes a team, whose name then has no role, policy or secret', async () => {
    const cluster = await clusterName();
    const [, cleanup = ''] = commandsOfSteps(passage(guide('how-to/access', 'Remove a namespace')));
    await type(`helm uninstall secrets ${SHOP}`);
    await deleteNamespaces('shop');
    await type(`sed -i '/- shop$/d' access.yaml`);
    assert.match(await follow('how-to/access', 'Apply a change'), /\D0 failed/);
    await type(`${cleanup.trim()} --yes`);
    const left = await type(`vault policy list; vault list auth/${cluster}-pods/role
      ! vault kv list secret/apps`);
    assert.match(left, /billing/);
    assert.doesNotMatch(left, /shop/);
  });

  test('uninstalls, which leaves nothing in the cluster, and only the secrets in Vault', async () => {
    await deleteNamespaces('shop');
    await follow('how-to/upgrading', 'Remove the chart');
    await follow('how-to/upgrading', 'Remove what Helm leaves behind');
    await nothingLeft(emptyCluster);
    await follow('how-to/upgrading', 'Remove the setup from Vault');
    assert.deepEqual(Object.keys(JSON.parse(await type('vault auth list -format=json'))), [
      'token/',
    ]);
    assert.equal(await type('vault policy list'), builtInPolicies);
    assert.equal(await type('vault kv get -field=password secret/shared/mail'), 'example');
  });

  test('upgrades the last release, and keeps the user’s own rules and values, and the app’s pod', async (t) => {
    await installLastRelease();
    await deployFirstApp();
    const former = await readyPod();
    assert.equal(await initVersionOf(former), FORMER_VERSION);

    const policy = `${await clusterName()}-own-folder`;
    const rule = 'path "secret/data/shared/mail" { capabilities = ["read"] }';
    await type(`{ vault policy read ${policy}; echo '${rule}'; } | vault policy write ${policy} -
      helm upgrade kubernetes-vault checkout/deploy/helm/kubernetes-vault -n ${CONTROLLERS} --reuse-values --set replicas=2`);
    assert.match(await type(`! ${APPLY}`), /^ {2}replicas$/m);
    await type(`echo 'replicas: 2' >> values.own.yaml`);

    assert.match(await follow('how-to/upgrading', 'Test the installation'), /\D0 failed/);
    const printed = await follow('how-to/upgrading', 'Upgrade the controllers');
    t.diagnostic(printed);
    assert.match(printed, /\D0 failed/);
    assert.ok((await type(`vault policy read ${policy}`)).includes(rule));
    const values = await type(`helm get values kubernetes-vault -n ${CONTROLLERS} -o json`);
    assert.partialDeepStrictEqual(JSON.parse(values), {
      replicas: 2,
      imagePullSecrets: [{ name: 'registry' }],
    });
    assert.equal(await controllersImage(), `${registry.host}/team/kubernetes-vault:${VERSION}`);
    assert.equal((await readyPod()).metadata.uid, former.metadata.uid);

    await restart('shop', 'deployment/web');
    const next = await readyPod();
    assert.equal(await initVersionOf(next), VERSION);
    assert.equal((await environmentOf(next)).DB_PASSWORD, 'example');
  });
});
