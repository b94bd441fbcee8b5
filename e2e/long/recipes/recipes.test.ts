/** The recipes of deploy/examples, typed from their pages on one installation, with a developer's rights. */
import { after, afterEach, before, describe, test } from 'node:test';
import { stringify } from 'yaml';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { type Postgres, startPostgres } from '../../../test/support/real/postgres.ts';
import { ADDRESSES } from '../../cluster/layout.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { Reader } from '../../support/reader.ts';
import { existingVault, guide, installBySetup, shownIn, uninstall } from '../../support/shop.ts';
import { busyboxShell, loadStandIn } from '../../support/stand-in-images.ts';
import { deleteNamespaces } from '../../support/users.ts';
import {
  connectPostgres,
  helmHook,
  initContainer,
  loadPostgresImage,
  mariaDb,
  ON_MARIADB,
} from './databases.ts';
import { developerOf } from './developer.ts';
import { allFields, generatedConfigMap, oneFile, springBoot } from './files.ts';
import { changeFreeze, firstApp, NEWCOMERS, vaultPolicy } from './first-app.ts';
import { loadRecommendedImage, RECOMMENDED, recommendedManifest } from './recommended-manifest.ts';

const admin = new Reader();
let developer: Reader;
let vault: OpenBao;
let postgres: Postgres;
afterEach(reportIfFailed);

describe('the recipes', {
  concurrency: 5,
  skip: !isOwnCluster() && 'runs Vault on the node',
}, () => {
  before(diagnosed(prepare));
  after(async () => {
    await Promise.all([uninstall(admin), deleteNamespaces(NEWCOMERS, RECOMMENDED, ON_MARIADB)]);
    await Promise.all([vault[Symbol.asyncDispose](), postgres[Symbol.asyncDispose]()]);
  });

  test('the first app needs no clone, and a freeze delays its next rollout', async () => {
    const newcomer = await developerOf(NEWCOMERS, admin);
    await firstApp(newcomer);
    await changeFreeze(newcomer);
  });
  test('the recommended manifest gets both secrets, and rolls out a change of either', async () =>
    recommendedManifest(await developerOf(RECOMMENDED, admin)));
  test('a Helm hook migrates, and its failure leaves the app alone', () =>
    helmHook(developer, postgres));
  test('an init container migrates, and its failure leaves the old pod', () =>
    initContainer(developer, postgres));
  test('a rotation in MariaDB ends the old session, and keeps its view', () => mariaDb(admin));
  test('Spring Boot’s properties are escaped for Java', () => springBoot(developer));
  test('one file at the app’s path follows its secret', () => oneFile(developer));
  test('every field becomes a variable, also a new one', () => allFields(developer));
  test('an edit of a generated ConfigMap rolls out', () => generatedConfigMap(developer));
  test('a developer manages the secrets of one folder', () => vaultPolicy(developer));
});

async function prepare(): Promise<void> {
  [vault, postgres] = await Promise.all([
    existingVault(admin),
    startPostgres(ADDRESSES.node),
    loadStandIn('library/busybox:1.37', busyboxShell()),
    loadPostgresImage(),
    loadRecommendedImage(),
  ]);
  developer = await developerOf('shop', admin);
  await connectPostgres(admin, postgres);

  const { grants } = shownIn(guide('how-to/database', 'Grant the database role to the namespace'));
  grants.push({ namespaces: [ON_MARIADB], read: [`database/creds/${ON_MARIADB}.web`] });
  admin.writes('access.yaml', stringify({ grants }));
  admin.writes('values.own.yaml', stringify({ rollouts: { interval: '5s' } }));
  await installBySetup(admin, '-f access.yaml');
}
