import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { test } from 'node:test';
import { initProcess } from '../../../support/installation/image.ts';
import { leaks } from '../../../support/installation/secrets.ts';
import { quoting } from '../../../support/quoting.ts';
import { AdminClient, RequestFailed } from '../../../support/real/admin-client.ts';
import type { ControlPlane } from '../../../support/real/control-plane.ts';
import { sampleOf } from '../../../support/telemetry/read-metrics.ts';
import { CLIENT_REFUSED, scrape } from '../../../support/telemetry/scrape.ts';
import { until } from '../../../support/until.ts';
import type { Instead } from '../../manifests/overlay-home.ts';
import { installOverlay } from '../../manifests/overlay-home.ts';
import { grantedRights, unusedPaths, usedRights } from '../../manifests/rights.ts';

const OVERLAY = 'secured-external-ca';

const overlay = await installOverlay(OVERLAY, outsideOfPods);
const { home, plane, vault, objects } = overlay;
const login = await loginToken();
const controller = await overlay.startController({
  'https://vault.vault:8200': home.vaultAddr,
  '/var/run/secrets/vault/token': home.write('vault-login', login),
  '/vault-ca/ca.crt': vault.caFile,
});

/**
 * The environment of a Vault in a pod: the API server, its CA, and a token of the service account. This
 * machine does not have the name of a pod.
 */
function outsideOfPods({ url, caFile }: ControlPlane): Instead {
  const reviewer = 'token_reviewer_jwt="$(kubectl create token vault -n vault)"';
  const host = `kubernetes_host=${url} kubernetes_ca_cert=@${caFile} ${reviewer}`;
  return {
    'kubernetes_host=https://kubernetes.default.svc': host,
    "'kubernetes-vault,kubernetes-vault-*'": `'kubernetes-vault,${hostname()}'`,
  };
}

/** The files of the manifest's projected volume. */
async function loginToken(): Promise<string> {
  const pods = objects.filter(({ kind }) => kind === 'Deployment').map(({ spec }) => spec.template);
  const [{ serviceAccountToken: wanted }] = pods
    .flatMap(({ spec }) => spec.volumes)
    .find(({ projected }) => projected !== undefined).projected.sources;
  const spec = { audiences: [wanted.audience], expirationSeconds: wanted.expirationSeconds };
  return await plane.serviceAccountToken('kubernetes-vault', 'kubernetes-vault', spec);
}

test('after the README’s commands, the controller logs in, and the sample app gets its token over https', async () => {
  const pod = await (await overlay.pod({ image: initProcess })).served();
  const headers = { 'x-vault-token': pod.token().clientToken };
  type Secret = { data: { data: { greeting: string } } };
  const path = 'secret/data/sample-app';
  const { data } = await vault.request<Secret>('GET', path, undefined, headers);
  assert.equal(data.data.greeting, 'hello');
  await controller.says({
    msg: quoting(
      'src/shared/vault/own-token/keeper.ts',
      /^/,
      "the controller's token is",
      / /,
      'valid for',
      / (1h|59m)/,
    ),
  });
});

test('the API server does not accept the controllers’ login token', async () => {
  const stranger = new AdminClient(plane.url, { authorization: `Bearer ${login}` }, plane.caPem);
  const pods = stranger.request('GET', '/api/v1/namespaces/sample-app/pods');
  await assert.rejects(pods, (error) => error instanceof RequestFailed && error.status === 401);
});

interface Issued {
  readonly data: { readonly certificate: string; readonly private_key: string };
}

test('S34 only clients with a certificate from Vault can read the metrics', async () => {
  const issue = (role: string, name: string) =>
    vault.request<Issued>('POST', `intermediate-ca/issue/${role}`, { common_name: name });
  const url = home.endpoints.secureMetrics;
  type Authority = { data: { certificate: string } };
  const { data: root } = await vault.request<Authority>('GET', 'root-ca/cert/ca');
  const server = { ca: root.certificate, servername: 'kubernetes-vault' };
  const { data: client } = await issue('prometheus', 'prometheus');
  const scraper = { ...server, cert: client.certificate, key: client.private_key };
  const { text } = await until('the metrics are shown', () => scrape(url, scraper));
  assert.equal(sampleOf(text, 'election_acting'), 1);
  await assert.rejects(scrape(url, server), CLIENT_REFUSED);
  const { data: other } = await issue('kubernetes-vault', 'kubernetes-vault');
  await assert.rejects(
    scrape(url, { ...server, cert: other.certificate, key: other.private_key }),
    CLIENT_REFUSED,
  );
});

test('the controllers’ policy allows only what they use, and their rights on pods are for all namespaces', async () => {
  const pod = await overlay.pod({ environment: { VAULT_APPROLE: 'another-role' } });
  await controller.says({ pod: pod.name, reason: 'answered' });
  await until('every path has been used', () => unusedPaths(vault, OVERLAY).length === 0);
  const granted = grantedRights(objects);
  const { used, refused } = usedRights(plane);
  assert.deepEqual(
    used.filter((right) => /\/pods/.test(right)),
    ['list /pods *', 'watch /pods *'],
  );
  assert.ok(granted.includes('list /pods *') && granted.includes('patch /events *'));
  assert.deepEqual(refused, []);
});

test('S18 no one has printed a secret', () => {
  assert.deepEqual(leaks([login, ...home.secrets()], home.printed.all()), []);
});
