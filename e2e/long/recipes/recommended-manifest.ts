/** The recommended manifest of first-app.md, in which only the namespace is replaced. */
import assert from 'node:assert/strict';
import { blocksIn } from '../../../test/support/docs/markdown.ts';
import { findBinary } from '../../../test/support/real/process/binaries.ts';
import { readyPods } from '../../support/pods.ts';
import { passage, type Reader } from '../../support/reader.ts';
import { guide, shownIn } from '../../support/shop.ts';
import { busyboxShell, loadStandIn } from '../../support/stand-in-images.ts';
import { rolledOut } from '../../support/users.ts';
import { soonPrints } from './developer.ts';

export const RECOMMENDED = 'recommended';
const SECTION = guide('start/first-app', 'Recommended manifest');
const ANSWER_PROBE = 'trap exit TERM; mkdir /www; : > /www/ready; httpd -f -p 8080 -h /www & wait';
const PRINT_SECRETS = 'echo "$DB_PASSWORD $(cat /var/run/secrets/boostport.com/api-key)"';

/** Stands in for the reader's own app. */
export async function loadRecommendedImage(): Promise<void> {
  const [{ image }] = shownIn(SECTION).spec.template.spec.containers;
  const busybox = findBinary('busybox-static');
  const programs = { ...busyboxShell(), mkdir: busybox, httpd: busybox };
  await loadStandIn(image, programs, ['/bin/sh', '-c', ANSWER_PROBE]);
}

export async function recommendedManifest(developer: Reader): Promise<void> {
  const text = passage(SECTION);
  developer.writes('web.yaml', blocksIn(text, 'yaml')[0] ?? assert.fail('no manifest'));
  await developer.typed(`vault kv put secret/apps/shop/db password=password-1
    vault kv put secret/apps/shop/api key=key-1
    kubectl apply -f web.yaml`);
  await assertPodsHave(developer, 'password-1 key-1');

  await startRollout(developer, 'db', 'password=password-2');
  await assertPodsHave(developer, 'password-2 key-1');
  await startRollout(developer, 'api', 'key=key-2');
  await assertPodsHave(developer, 'password-2 key-2');

  const check = /`(kubernetes-vault check .*?)`/.exec(text)?.[1] ?? assert.fail('no check');
  await developer.typed(check.replace('FILE', 'web.yaml'));
}

async function startRollout(developer: Reader, secret: string, field: string): Promise<void> {
  await developer.typed(`vault kv put secret/apps/shop/${secret} ${field}`);
  const started = 'kubectl get events --field-selector reason=VaultRolloutStarted';
  await soonPrints(developer, started, `${RECOMMENDED}/${secret} has version 2`);
}

async function assertPodsHave(developer: Reader, secrets: string): Promise<void> {
  await rolledOut(RECOMMENDED, 'deployment/web');
  for (const { metadata } of await readyPods(RECOMMENDED, 'app=web', 2)) {
    const command = `kubectl exec ${metadata.name} -c web -- sh -c '${PRINT_SECRETS}'`;
    assert.equal(await developer.typed(command), `${secrets}\n`);
  }
}
