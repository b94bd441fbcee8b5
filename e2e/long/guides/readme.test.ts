/** The README's installation as it is typed, with a registry that wants a login from the user and from the node. */

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, describe, test } from 'node:test';
import { parseAllDocuments } from 'yaml';
import { blocksIn, commandsIn } from '../../../test/support/docs/markdown.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { type Registry, startRegistry } from '../../../test/support/real/registry.ts';
import { platformOf } from '../../../tools/images/platform.ts';
import { pathOfInstalled } from '../../../tools/servers/cache.ts';
import { CONTROLLERS } from '../../support/controllers.ts';
import { reportIfFailed } from '../../support/diagnostics.ts';
import { kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { type Passage, passage, Reader } from '../../support/reader.ts';
import { existingVault, guide, SHOP, uninstall } from '../../support/shop.ts';

const ROOT = join(import.meta.dirname, '../../..');
const { architecture } = platformOf(undefined, process.arch);
/** The node's network reaches no packages, so the build takes those that `make images` has fetched. */
const BASE = join(ROOT, 'dist', 'images', `base-${architecture}`);

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;
let registry: Registry;

/** Types commands with the reader's own values in place of the examples. */
function type(commands: string): Promise<string> {
  const own = commands
    .replace(/=(USER|PASSWORD)\b/g, '=$$LOGIN_$1')
    .replace('linux/amd64', `linux/${architecture}`);
  return reader.typed(`exec 2>&1\n${own}`);
}

describe('the README', { skip: !isOwnCluster() && 'runs a registry on the node' }, () => {
  before(async () => {
    [vault, registry] = await Promise.all([existingVault(reader), startRegistry()]);
    assert.ok(existsSync(BASE), 'run `make images ENGINE=buildah` first');
    await reader.typed('rm bin/kubernetes-vault');
    const make = pathOfInstalled('make', process.env);
    reader.installs('make', `'${make}' -C '${ROOT}' PREFIX='${reader.path()}'`);
    reader.exports({
      REGISTRY: `${registry.host}/team`,
      LOGIN_USER: registry.user,
      LOGIN_PASSWORD: registry.password,
      SSL_CERT_FILE: registry.caFile,
      HELM_REGISTRY_CONFIG: reader.path('logins.json'),
      ENGINE: 'buildah',
      BASE,
      // The kubelet remembers which images need a login, so these must differ from those of the other tests.
      REVISION: registry.host,
    });
    const login = `helm registry login ${registry.host} -u "$LOGIN_USER" --password-stdin`;
    await type(`${login} <<< "$LOGIN_PASSWORD"`);
  });
  after(async () => {
    await uninstall(reader);
    await Promise.all([vault[Symbol.asyncDispose](), registry[Symbol.asyncDispose]()]);
  });

  test('installs it, and the script and the notes each print the command that comes next', async () => {
    const section = passage({ page: 'README.md', heading: 'Install' });
    const [five = '', pullSecret = ''] = blocksIn(section, 'sh');
    const printed = await type(pullSecret + five);
    assert.match(printed, /\D0 failed/);
    for (const command of five.replace(/\\\n */, '').match(/^helm .*\n/gm) ?? assert.fail()) {
      assert.ok(printed.includes(command), command);
    }
    assert.match(await kubectl('events', '-n', CONTROLLERS), /Successfully pulled image/);
  });

  test('the first app pulls the init container with the pull secret of its namespace', async () => {
    const app = guide('start/first-app', 'The first app');
    reader.saves(app);
    const [prepare = '', deploy = ''] = blocksIn(passage(app), 'sh');
    await type(prepare);
    await kubectl('wait', SHOP, '--for=create', 'serviceaccount/default');
    await type(commandsIn(passage(guide('how-to/private-registry', 'Add a pull secret'))));
    assert.match(await type(deploy), /DB_PASSWORD: +7 characters/);
    assert.match(await kubectl('events', SHOP), /Successfully pulled image \S+-init:/);
  });

  test('Helm installs the chart that the manifests for Flux and Argo CD name', async () => {
    const specOf = (where: Passage, kind: string) =>
      blocksIn(passage(where), 'yaml')
        .flatMap((block) => parseAllDocuments(block).map((one) => one.toJS()))
        .find((object) => object.kind === kind).spec;
    const { url, ref } = specOf(guide('how-to/gitops', 'Configure Flux'), 'OCIRepository');
    const [argo] = specOf(guide('how-to/argo-cd', 'Configure Argo CD'), 'Application').sources;
    assert.deepEqual([`oci://${argo.repoURL}/${argo.chart}`, argo.targetRevision], [url, ref.tag]);
    const chart = `${url.replace('registry.example', registry.host)} --version ${ref.tag}`;
    await type(`
      helm upgrade kubernetes-vault ${chart} -n ${CONTROLLERS} --wait -f values.setup.yaml -f values.own.yaml
      helm test kubernetes-vault -n ${CONTROLLERS}`);
  });
});
