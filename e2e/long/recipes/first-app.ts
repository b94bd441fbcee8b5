/** The first app, and what its developer does later. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { blocksIn } from '../../../test/support/docs/markdown.ts';
import { messageFor } from '../../../test/support/messages.ts';
import { quoting } from '../../../test/support/quoting.ts';
import { eventsIn } from '../../support/events.ts';
import { passage, type Reader } from '../../support/reader.ts';
import { environmentOf, guide, readyPod } from '../../support/shop.ts';
import { savesExample, soon } from './developer.ts';

export const NEWCOMERS = 'newcomers';
const OWN_SETTINGS = String.raw`kubectl get deployments keeps-true keeps-false -o jsonpath='{.items[*].metadata.annotations.pod\.boostport\.com/vault-keep-pods}'`;

export async function firstApp(developer: Reader): Promise<void> {
  rmSync(developer.path('deploy'), { recursive: true });
  await developer.types({ page: 'docs/start/first-app.md' });
  const printed = await developer.types(guide('how-to/charts', 'Try a sample chart'));
  assert.match(printed, /^password\nusername$/m);
  assert.equal(
    (await environmentOf(await readyPod('0 0', NEWCOMERS))).DB_PASSWORD,
    'a-better-password',
  );
}

/** Continues with the Deployment of `firstApp`. */
export async function changeFreeze(developer: Reader): Promise<void> {
  const recipe = guide('how-to/rollouts', 'Pause rollouts for a change freeze');
  const [freeze = '', thaw = ''] = blocksIn(passage(recipe), 'sh');
  // These two have a setting of their own, which neither a freeze nor its end may change.
  await developer.typed(`for value in true false; do
    kubectl create deployment keeps-$value --image=none --replicas=0 --dry-run=client -o yaml |
      kubectl annotate --local -f - pod.boostport.com/vault-keep-pods=$value -o yaml > $value.yaml
    kubectl apply -f $value.yaml
  done`);
  await holdsBack(developer, 3, freeze, thaw);

  savesExample(developer, 'change-freeze/kustomization.yaml');
  const apply = (components: string): string =>
    `echo '{ resources: [web.yaml, true.yaml, false.yaml], components: [${components}] }' > kustomization.yaml; kubectl apply -k .`;
  await holdsBack(developer, 4, apply('change-freeze'), apply(''));
  await holdsBack(developer, 5, freeze, 'kubectl -n shop rollout restart deployment/web');
}

async function holdsBack(
  developer: Reader,
  version: number,
  freeze: string,
  thaw: string,
): Promise<void> {
  const pod = () => readyPod('0 0', NEWCOMERS);
  const before = await pod();
  const password = `password-${version}`;
  await developer.typed(`${freeze}\nvault kv put secret/apps/shop/db password=${password}`);
  const blocked = messageFor('VaultRolloutBlocked', 'exempt', `version ${version}`);
  await soon('the rollout is blocked', async () =>
    blocked.test((await eventsIn(NEWCOMERS)).join('\n')),
  );
  assert.equal((await pod()).metadata.uid, before.metadata.uid);
  const { DB_PASSWORD } = await environmentOf(before);
  await developer.typed(`kubectl -n shop delete pod ${before.metadata.name}`);
  assert.equal((await environmentOf(await pod())).DB_PASSWORD, DB_PASSWORD);
  assert.match(
    await developer.typed('kubernetes-vault uses ./db -n shop'),
    quoting('src/cli/uses/run-uses.ts', 'after the freeze'),
  );
  assert.equal(await developer.typed(OWN_SETTINGS), 'true false');

  await developer.typed(thaw);
  assert.equal(await developer.typed(OWN_SETTINGS), 'true false');
  await soon(
    'the change has rolled out',
    async () => (await environmentOf(await pod())).DB_PASSWORD === password,
  );
}

export async function vaultPolicy(developer: Reader): Promise<void> {
  const printed = await developer.typed(`secret=secret/apps/shop/trial
    vault kv put $secret key=good
    vault kv patch -method=patch $secret key=wrong
    vault kv rollback -version=1 $secret
    vault kv delete $secret
    vault kv undelete -versions=3 $secret
    vault kv delete -versions=2 $secret
    vault kv destroy -versions=1,2 $secret
    vault kv list secret/apps/shop
    vault kv get $secret
    vault kv metadata delete $secret`);
  assert.match(printed, /^key +good$/m);
  for (const command of [
    'get secret/apps/shop-eu/db',
    'put secret/apps/shop-eu/db a=b',
    'list secret/apps',
  ]) {
    await assert.rejects(developer.typed(`vault kv ${command}`), /permission denied/);
  }
}
