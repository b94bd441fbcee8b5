/** A tag is published, and someone without a clone installs from its files by typing the manual's commands. */

import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, describe, test } from 'node:test';
import { version } from '../../../src/shared/base/version.ts';
import { blocksIn, commandsIn } from '../../../test/support/docs/markdown.ts';
import { quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { type Registry, startRegistry } from '../../../test/support/real/registry.ts';
import { IMAGES } from '../../../tools/images/programs.ts';
import { CONTROLLERS } from '../../support/controllers.ts';
import { reportIfFailed } from '../../support/diagnostics.ts';
import { kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { passage, Reader } from '../../support/reader.ts';
import { existingVault, guide, SHOP, uninstall } from '../../support/shop.ts';
import { ARCHITECTURE, FAKE_GITHUB, GH, runBuildJob, runPublishJob } from './workflow.ts';

const VERSION = version();
const ARCHIVE = `kubernetes-vault-${VERSION}-linux-${ARCHITECTURE}.tar.gz`;
const PUBLISHED = join(FAKE_GITHUB, `v${VERSION}`, 'published');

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

describe('a user without a clone', {
  skip: !isOwnCluster() && 'needs the registry on the node',
}, () => {
  afterEach(reportIfFailed);
  before(async () => {
    vault = await existingVault(reader);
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

  test('installs the signed images, with the commands that the script and the notes print too', async () => {
    await follow('how-to/from-release', 'Get the files');
    await follow('how-to/install-cli', 'Verify');
    await follow('how-to/install-cli', 'Install');
    await follow('start/install', 'Your registry requires authentication');
    const commands = commandsIn(passage(guide('how-to/from-release', 'Install')));
    const printed = await type(commands);
    assert.match(printed, /\D0 failed/);
    for (const command of commands.replace(/\\\n */, '').match(/^helm .*\n/gm) ?? assert.fail()) {
      assert.ok(printed.includes(command), command);
    }
    const id = '--output=jsonpath={.items[0].status.containerStatuses[0].imageID}';
    const [name, digest] = (await kubectl('get', 'pods', '-n', CONTROLLERS, id)).split('@sha256:');
    assert.ok(signed.includes(`${digest}  ${name}\n`), `${name} ${digest}`);
  });

  test('gives the first app and the sample chart their secrets', async () => {
    const app = guide('start/first-app', 'The first app');
    reader.saves(app);
    const [prepare = '', deploy = ''] = blocksIn(passage(app), 'sh');
    await type(prepare);
    await kubectl('wait', SHOP, '--for=create', 'serviceaccount/default');
    await follow('how-to/private-registry', 'Add a pull secret');
    assert.match(await type(deploy), /DB_PASSWORD: +7 characters/);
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
    const image = '--output=jsonpath={.spec.template.spec.containers[0].image}';
    assert.equal(
      await kubectl('get', 'deployment/kubernetes-vault', '-n', CONTROLLERS, image),
      `${registry.host}/team/kubernetes-vault:${VERSION}`,
    );
    const password = await kubectl('get', SHOP, 'secret/db', '--output=jsonpath={.data.password}');
    assert.equal(atob(password), 'example');
    for (const page of printed.match(/docs\/\S+(?=\.md)/g) ?? assert.fail()) {
      assert.ok(existsSync(reader.path(`${page}.md`)), page);
      assert.ok(existsSync(reader.path(`site/${page}.html`)), page);
    }
  });
});
