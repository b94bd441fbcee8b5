/** The platform team's side: a Vault, a registry that wants a login, and the controllers in a namespace that denies all traffic. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, parseAllDocuments, stringify } from 'yaml';
import { blocksIn, commandsIn, sectionOf } from '../../test/support/docs/markdown.ts';
import {
  FORMER_VERSION,
  formerCheckout,
  formerDist,
  formerImages,
} from '../../test/support/former/former-dist.ts';
import type { OpenBao } from '../../test/support/real/openbao.ts';
import { startRegistry } from '../../test/support/real/registry.ts';
import { platformOf } from '../../tools/images/platform.ts';
import { pathOfInstalled } from '../../tools/servers/cache.ts';
import { importImages } from '../cluster/import-images.ts';
import { type Enforcer, enforceNetworkPolicies } from '../cluster/network-policies.ts';
import { untilPolicyIsInEffect } from '../support/admission.ts';
import { CONTROLLERS } from '../support/controllers.ts';
import { applyObjects } from '../support/kubectl.ts';
import { type Passage, passage, Reader } from '../support/reader.ts';
import { CRASHING, REVOKED } from '../support/rotation/ending-leases.ts';
import { PAIR, SINGLE } from '../support/rotation/lost-leases.ts';
import { leasePath } from '../support/rotation/rig.ts';
import { LEASED } from '../support/rotation/under-load.ts';
import { existingVault, guide, shownIn, tagImages, UPGRADE, uninstall } from '../support/shop.ts';

const ROOT = join(import.meta.dirname, '../..');
const REAL_SECRETS = 'how-to/real-secrets';
const { architecture } = platformOf(undefined, process.arch);
/** The node's network reaches no packages, so the build takes those that `make images` has fetched. */
const BASE = join(ROOT, 'dist', 'images', `base-${architecture}`);

export const [ACCESS_FILE = '', INSTALL_COMMANDS = ''] = blocksIn(
  passage({ page: 'README.md', heading: 'Install' }),
  'sh',
);

/** The apps in `shop` that are granted a database role. */
export const DATABASE_APPS = [LEASED, CRASHING, REVOKED].map(({ name }) => name);
/** These are granted one too, in a database that Vault gets locked out of. */
export const LOCKED_OUT_APPS = [PAIR, SINGLE];

/** The only namespace that gets its pull secret from the access file. The other teams create theirs. */
export const PREVIEW = 'pr-1';

export const DENY_ALL = {
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  metadata: { name: 'deny-all', namespace: CONTROLLERS },
  spec: { podSelector: {}, policyTypes: ['Ingress', 'Egress'] },
};

export class Installation implements AsyncDisposable {
  readonly admin = new Reader();
  vault!: OpenBao;
  enforcer!: Enforcer;
  /** The value of REGISTRY. */
  registry = '';
  /** The folder with the last release's files. */
  lastRelease = '';
  readonly #undo = new AsyncDisposableStack();

  async installLastRelease(): Promise<void> {
    const { admin } = this;
    this.enforcer = this.#undo.use(await enforceNetworkPolicies());
    await Promise.all([this.#startVault(), this.#startRegistry()]);
    this.#undo.defer(() => uninstall(admin));
    await admin.typed(ACCESS_FILE);
    await admin.types(guide('start/install', 'Your registry requires authentication'));
    await applyObjects(DENY_ALL);
    await admin.types(guide('start/install', 'New namespaces deny outgoing traffic'));
    await this.setValues({
      rollouts: { interval: '1h' },
      injection: { login: { mount: 'kubernetes', type: 'kubernetes' } },
    });

    // What that release's `make install` and `make push` build comes from the cache.
    this.lastRelease = await formerCheckout(admin.path());
    admin.installs(
      'kubernetes-vault',
      `'${process.execPath}' '${await formerDist()}/kubernetes-vault.mjs'`,
    );
    for (const archive of await formerImages()) await importImages(archive);
    await tagImages(this.registry, FORMER_VERSION);
    await admin.typed(installCommandsOf(this.lastRelease));
    await admin.typed('rm bin/kubernetes-vault');
  }

  /** Reinstalls this version from the pushed chart, with the cluster's writer, the grants and the short intervals that the scenarios need. */
  async installPushedChart(): Promise<void> {
    const { admin } = this;
    const grants = [
      {
        namespaces: ['shop'],
        read: [...DATABASE_APPS, ...LOCKED_OUT_APPS.map(({ name }) => name)].map(leasePath),
      },
      { namespaces: ['real'], write: ['pki/issue/real.web'] },
    ];
    const { secrets } = shownIn(guide(REAL_SECRETS, 'Put a Secret into every namespace'));
    secrets.registry.namespaces = ['pr-*'];
    admin.writes('access.yaml', stringify({ registry: this.registry, grants, secrets }));
    await admin.typed(`vault secrets enable pki; vault secrets enable database
      vault kv put secret/shared/registry config=@logins.json`);
    await this.setValues({
      rollouts: { interval: '5s', minLifetime: '1m' },
      injection: { env: { SECRETS_REFRESH: '2s' }, imagePullSecrets: [{ name: 'registry' }] },
    });
    const addWriter = commandsIn(passage(guide(REAL_SECRETS, 'Install the writer')));
    await admin.typed(`${addWriter.trim()} --skip-helm
      ${UPGRADE.replace('deploy/helm/kubernetes-vault', pushedChart())} --install`);
    await untilPolicyIsInEffect(true);
  }

  async uninstallChart(): Promise<void> {
    await this.admin.typed(`helm uninstall kubernetes-vault -n ${CONTROLLERS} --wait`);
    await untilPolicyIsInEffect(false);
  }

  /** Replaces these top-level keys of values.own.yaml, for the next upgrade. */
  async setValues(values: object): Promise<void> {
    const before = parse(await this.admin.typed('cat values.own.yaml'));
    this.admin.writes('values.own.yaml', stringify({ ...before, ...values }));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#undo.disposeAsync();
  }

  async #startVault(): Promise<void> {
    this.vault = this.#undo.use(await existingVault(this.admin));
    this.admin.substitutes(/port: 8200/g, `port: ${new URL(this.vault.addr).port}`);
    await this.vault.request('DELETE', 'sys/mounts/secret');
    await this.admin.types(guide('start/install', 'Vault has no KV engine at `secret/`'));
    const listed = await this.admin.types(guide('start/install', 'What you need'), /export/);
    assert.match(listed, /^secret\/ +kv/m);
  }

  async #startRegistry(): Promise<void> {
    const { admin } = this;
    assert.ok(existsSync(BASE), 'run `make images ENGINE=buildah` first');
    const { host, user, password, caFile } = this.#undo.use(await startRegistry());
    this.registry = `${host}/team`;
    admin.installs(
      'make',
      `'${pathOfInstalled('make', process.env)}' -C '${ROOT}' PREFIX='${admin.path()}'`,
    );
    admin.substitutes(/=(USER|PASSWORD)\b/g, '=$$LOGIN_$1');
    admin.substitutes(/linux\/amd64/g, `linux/${architecture}`);
    admin.exports({
      REGISTRY: this.registry,
      LOGIN_USER: user,
      LOGIN_PASSWORD: password,
      SSL_CERT_FILE: caFile,
      HELM_REGISTRY_CONFIG: admin.path('logins.json'),
      ENGINE: 'buildah',
      BASE,
      // The kubelet remembers which images need a login, so these must differ from those of the other tests.
      REVISION: host,
    });
    await admin.typed(
      `helm registry login ${host} -u "$LOGIN_USER" --password-stdin <<< "$LOGIN_PASSWORD"`,
    );
  }
}

/** The commands that follow those of make in the README of that checkout. */
export function installCommandsOf(checkout: string): string {
  const readme = readFileSync(join(checkout, 'README.md'), 'utf8');
  const [, commands = ''] = blocksIn(sectionOf(readme, 'Install'), 'sh');
  return commands.replace(/^make .*\n/gm, '');
}

/** The chart that the manifests for Flux and Argo CD name, as arguments for Helm. */
function pushedChart(): string {
  const specOf = (where: Passage, kind: string) =>
    blocksIn(passage(where), 'yaml')
      .flatMap((block) => parseAllDocuments(block).map((one) => one.toJS()))
      .find((object) => object.kind === kind).spec;
  const { url, ref } = specOf(guide('how-to/gitops', 'Configure Flux'), 'OCIRepository');
  const [argo] = specOf(guide('how-to/gitops', 'Configure Argo CD'), 'Application').sources;
  assert.deepEqual([`oci://${argo.repoURL}/${argo.chart}`, argo.targetRevision], [url, ref.tag]);
  return `${url.replace('registry.example/team', '$REGISTRY')} --version ${ref.tag}`;
}
