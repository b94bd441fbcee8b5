/** The guides for everyday tasks, typed on one installation. An app's developer has only `edit`. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, afterEach, before, describe, test } from 'node:test';
import { parse, stringify } from 'yaml';
import { blocksIn, commandsIn } from '../../../test/support/docs/markdown.ts';
import { quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { findBinary } from '../../../test/support/real/process/binaries.ts';
import type { AnsweringServer } from '../../../test/support/servers/answering-server.ts';
import { admitDeveloper } from '../../support/developer.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventsIn } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';
import { kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { podsOf, readyPods } from '../../support/pods.ts';
import { type Passage, passage, Reader } from '../../support/reader.ts';
import {
  existingVault,
  guide,
  installBySetup,
  pushImages,
  shownIn,
  uninstall,
} from '../../support/shop.ts';
import { mockSts, ROLE_ARN } from './mock-sts.ts';
import { loadPublicImages } from './public-images.ts';

const PAGES_WITH_GRANTS = ['certificates', 'aws', 'vault-token'];
const PATIENCE_MS = 240_000;

const admin = new Reader();
const developer = new Reader(admin);
let vault: OpenBao;
let sts: AnsweringServer;
afterEach(reportIfFailed);

describe('everyday tasks', { skip: !isOwnCluster() && 'runs Vault on the node' }, () => {
  before(diagnosed(prepare));
  after(async () => {
    await uninstall(admin);
    await Promise.all([vault[Symbol.asyncDispose](), sts[Symbol.asyncDispose]()]);
  });

  describe('side by side', { concurrency: 3 }, () => {
    test('a template becomes a file, which follows its secret', configFile);
    test('a pod gets a certificate, and a keystore with the same one', certificates);
    test('an app calls Vault, and gets a new token after a revocation', vaultToken);
    test('a CronJob’s run completes, and fails without its secret', jobs);
    test('an app gets one set of AWS credentials for 12 hours', aws);
  });
  test('a second cluster reads its own folder, and not that of the first', secondCluster);
});

/** Installs, and follows the administrator's sections of each page. */
async function prepare(): Promise<void> {
  await loadPublicImages();
  // OpenBao has no built-in engine for AWS.
  process.env['BAO'] = findBinary('vault-2');
  vault = await existingVault(admin);
  await aimAtMockSts();
  await pushImages(admin);
  await admin.types(guide('start/install', 'The access file'));
  addTo('access.yaml', { cluster: 'prod', namespaces: ['shop'] });
  await installBySetup(admin, '-f access.yaml');
  for (const page of PAGES_WITH_GRANTS) {
    await admin.types(howTo(page, 'Prepare Vault'));
  }

  const sections = PAGES_WITH_GRANTS.map((page) => howTo(page, 'Grant access'));
  const grants = sections.flatMap((section) => shownIn(section).grants);
  addTo('access.yaml', { grants });
  addTo('values.own.yaml', { rollouts: { interval: '5s' } });
  for (const commands of new Set(sections.map((section) => commandsIn(passage(section))))) {
    assert.match(await admin.typed(commands), /\D0 failed/);
  }

  await kubectl('create', 'namespace', 'shop');
  await admitDeveloper(developer, 'shop');
}

async function aimAtMockSts(): Promise<void> {
  sts = await mockSts();
  const configuration = /vault write aws\/config\/root/;
  assert.match(passage(howTo('aws', 'Prepare Vault')), configuration);
  const endpoints = `sts_endpoint=${sts.origin} sts_region=us-east-1 iam_endpoint=${sts.origin}`;
  admin.substitutes(configuration, `$& ${endpoints}`);
  admin.exports({ ACCESS_KEY: 'fake-id', SECRET_KEY: 'fake-key', ROLE_ARN });
}

async function jobs(): Promise<void> {
  await developer.types(howTo('jobs', 'Create the CronJob'));
  await printsAsShown(developer, howTo('jobs', 'Check a run'));

  await developer.typed(`vault kv metadata delete secret/apps/shop/report
    kubectl delete job report-now
    kubectl create job report-now --from=cronjob/report
    kubectl wait job/report-now --for=condition=Failed --timeout=4m`);
  assert.match(await developer.typed('kubectl get pods -l job-name=report-now'), /Init:Error/);
  await describes(developer, 'jobs', /VaultSecretFailed.*shop\/report/);
}

async function configFile(): Promise<void> {
  const check = howTo('config-file', 'Check the file');
  await developer.types(howTo('config-file', 'Deploy the template'));
  await printsAsShown(developer, check);

  const password = 'a: "b" #c\\';
  await developer.typed(`vault kv patch secret/apps/shop/mail password='${password}'`);
  await soon(
    'the file has changed',
    async () => parse(await developer.types(check)).password === password,
  );
}

async function certificates(): Promise<void> {
  await developer.types(howTo('certificates', 'Deploy the app'));
  const printed = await developer.types(howTo('certificates', 'Check the certificate'));
  assert.match(printed, /CN ?= ?api\.shop\.svc/);
  assert.equal(hoursUntil(printed.split('notAfter=')[1]), 72);

  await issueFromIntermediateCa();
  await developer.types(howTo('certificates', 'Add a Java keystore'));
  await readyPods('shop', 'app=api', 1);
  const keystore = await developer.typed(`${inApp('api')} cat /keystore/api.p12 |
    openssl pkcs12 -passin pass:changeit -nodes`);
  const certificatesIn = (text: string) => text.match(/BEGIN CERTIFICATE-+[^-]+/g) ?? assert.fail();
  const chain = await developer.typed(`${inApp('api')} cat /etc/tls/tls.crt`);
  assert.deepEqual(certificatesIn(keystore), certificatesIn(chain));
  assert.ok(keystore.includes('BEGIN PRIVATE KEY'));
  const verified = await developer.typed(`${inApp('api')} cat /etc/tls/ca.crt > api-ca.crt
    ${inApp('api')} cat /etc/tls/tls.crt > api.crt
    openssl verify -show_chain -CAfile api-ca.crt api.crt`);
  assert.match(verified, /OK.*intermediate-ca.*internal-ca/s);

  await developer.typed("sed 's/=api.shop.svc/=api.billing.svc/' api.yaml | kubectl apply -f -");
  await describes(developer, 'certificates', /VaultSecretFailed.*pki\/issue\/shop\.api/);
  await soon('the log has Vault’s reason', async () =>
    /not allowed by this role/.test(
      await developer.typed('kubectl -n shop logs -l app=api -c kubernetes-vault'),
    ),
  );
}

async function issueFromIntermediateCa(): Promise<void> {
  await admin.typed(`vault pki issue -issuer_name=intermediate pki/issuer/default pki common_name=intermediate-ca ttl=720h
    vault patch pki/roles/shop.api issuer_ref=intermediate`);
}

async function aws(): Promise<void> {
  await developer.types(howTo('aws', 'Deploy the app'));
  const printed = await developer.types(howTo('aws', 'Check the credentials'));
  assert.equal(printed, 'id-1 key-1 session-1\n');
  const [pod] = await podsOf('shop', 'app=uploads');
  // The leader times the rollout by this report, in seconds.
  assert.match(JSON.stringify(pod?.status.initContainerStatuses), /secret-ttl=43[12]\d\d /);
}

async function vaultToken(): Promise<void> {
  const check = howTo('vault-token', 'Check the token');
  await developer.types(howTo('vault-token', 'Deploy the app'));
  assert.match(await developer.types(check), /^vault:v1:/);
  await assert.rejects(
    developer.typed(`${inApp('orders')} vault read transit/keys/shop.orders`),
    /permission denied/,
  );

  const { data } = JSON.parse(
    await developer.typed(`${inApp('orders')} vault token lookup -format=json`),
  );
  await admin.typed(`vault token revoke -accessor ${data.accessor}`);
  await soon('a new pod can call Vault', () => developer.types(check));
}

/** The emptied cluster plays the second one, while Vault keeps everything of the first. */
async function secondCluster(): Promise<void> {
  await uninstall(admin);
  const reader = new Reader(admin);
  reader.writes('kubeconfig', await kubectl('config', 'view', '--minify', '--flatten'));
  reader.kubeconfig = reader.path('kubeconfig');
  await reader.typed('kubectl config rename-context "$(kubectl config current-context)" staging');
  await reader.types(howTo('access', 'Create a directory'));
  const typeInStaging = (heading: string) => {
    const section = howTo('access', heading);
    reader.saves(section);
    return reader.typed(
      `exec 2>&1; mv *.yaml staging; cd staging\n${commandsIn(passage(section))}`,
    );
  };
  // The tests have only one cluster, which Vault knows by its UID.
  await assert.rejects(typeInStaging('Install in the second cluster'), /--as-given=name/);
  reader.substitutes(/apply -f access\.yaml/, '$& --as-given=name');
  const installed = await typeInStaging('Install in the second cluster');
  assert.match(installed, /\D0 failed/);
  assert.doesNotMatch(
    installed,
    quoting('src/cli/common/configure/folders.ts', 'overlap those of the cluster'),
  );
  assert.match(await typeInStaging('Check with an app'), /This is staging\n$/);

  await reader.typed(`vault kv put secret/apps/shop/trial stage=prod
    sed 's|\\./|secret/apps/shop/|; s/name: trial/name: other/' staging/trial.yaml | kubectl -n shop apply -f -`);
  await soon('the pod is denied the secret of production', async () =>
    /VaultSecretFailed.*apps\/shop\/trial/.test((await eventsIn('shop')).join('\n')),
  );
}

function howTo(page: string, heading: string): Passage {
  return guide(`how-to/${page}`, heading);
}

/** Adds keys to a file that the installation has left. */
function addTo(file: string, keys: object): void {
  admin.writes(file, stringify({ ...parse(readFileSync(admin.path(file), 'utf8')), ...keys }));
}

function inApp(deployment: string): string {
  return `kubectl exec deployment/${deployment} -c app --`;
}

function hoursUntil(time = ''): number {
  return Math.round((Date.parse(time) - Date.now()) / 3_600_000);
}

function soon(what: string, probe: () => Promise<unknown>): Promise<unknown> {
  return eventually(what, probe, PATIENCE_MS, 2_000);
}

/** Types a section, whose output must end as the page shows. */
async function printsAsShown(reader: Reader, section: Passage): Promise<void> {
  const [shown = assert.fail('the section shows no output')] = blocksIn(passage(section), 'text');
  assert.equal((await reader.types(section)).slice(-shown.length), shown);
}

/** Waits until the command that a page recommends for a failing pod prints this. */
async function describes(reader: Reader, page: string, text: RegExp): Promise<void> {
  const [command = ''] =
    /kubectl [^`]* describe [^`]*/.exec(passage({ page: `docs/how-to/${page}.md` })) ?? [];
  await soon(`${command} says ${text.source}`, async () => text.test(await reader.typed(command)));
}
