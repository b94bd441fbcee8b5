/** A team with only `edit` checks one manifest, and runs it in two namespaces. */

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { parse } from 'yaml';
import { blocksIn } from '../../test/support/docs/markdown.ts';
import { scrapeControllers } from '../support/controllers.ts';
import { diagnosed } from '../support/diagnostics.ts';
import { eventually } from '../support/eventually.ts';
import { passage } from '../support/reader.ts';
import { environmentOf, guide, IDLE_APP } from '../support/shop.ts';
import { Team } from './team.ts';

const [TOKEN_LINES = ''] = blocksIn(
  passage(guide('reference/lines-and-templates', "The pod's Vault token")),
  'yaml',
);
const annotations = {
  ...parse(`${TOKEN_LINES}  PASSWORD = ./db#password\n`),
  'pod.boostport.com/vault-on-change': 'rollout',
};
const labels = { app: 'web' };
const MANIFEST = JSON.stringify({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web' },
  spec: {
    selector: { matchLabels: labels },
    template: { metadata: { labels, annotations }, spec: { containers: [IDLE_APP] } },
  },
});

/** Prints the secret at the path that it is given. */
const CALL_VAULT = `const { VAULT_ADDR, VAULT_CACERT } = process.env;
const headers = { 'x-vault-token': fs.readFileSync('/var/run/secrets/boostport.com/token', 'utf8') };
https.get(VAULT_ADDR + '/v1/' + process.argv[1], { headers, ca: fs.readFileSync(VAULT_CACERT) }, (answer) => answer.pipe(process.stdout));`;

export function promotion(staging: Team): void {
  const production = new Team(staging.installation, 'production');
  const passwordIn = async (team: Team) =>
    (await environmentOf(await team.started('web'))).PASSWORD;
  before(diagnosed(() => production.create()));
  after(() => production.remove());

  test('one manifest passes the check, and gets the values of each namespace', async () => {
    for (const team of [staging, production]) {
      await team.put('db', { password: team.namespace });
      team.developer.writes('web.yaml', MANIFEST);
      await team.developer.typed(
        'kubernetes-vault check - -n shop --vault < web.yaml\nkubectl apply -f web.yaml',
      );
    }
    for (const team of [staging, production]) assert.equal(await passwordIn(team), team.namespace);
  });

  test('the app calls Vault with its own token', async () => {
    const command = ['/usr/bin/node', '--eval', CALL_VAULT, 'secret/data/apps/production/db'];
    const answer = await production.kubectl('exec', 'deployment/web', '-c=web', '--', ...command);
    assert.deepEqual(JSON.parse(answer).data.data, { password: 'production' });
  });

  test('a change rolls out in its own namespace, and uses shows the version', async () => {
    await staging.put('db', { password: 'new' });
    await staging.event('web', /^VaultRolloutStarted.*secret\/apps\/staging\/db/);
    await eventually(
      'the app has the new value',
      async () => (await passwordIn(staging)) === 'new',
    );
    const users = await staging.developer.typed(`kubernetes-vault uses ${staging.folder}/db`);
    assert.match(users, /Deployment\/web .* by a rollout .* 2$/m);
    assert.equal(await production.hasEvent('web', /^Vault/), false);
  });

  test("a pod with rollouts waits for a missing secret, which counts as its own team's mistake", async () => {
    staging.developer.writes('web.yaml', MANIFEST.replace('./db', './absent'));
    await staging.developer.typed('kubectl apply -f web.yaml');
    const stuck =
      /^kubernetesvault_pods_stuck\{(?=.*"write-failed")(?=.*fixed_by="app")(?=.*"staging").* 1$/m;
    await eventually('the metric has the namespace', async () =>
      stuck.test((await scrapeControllers()).join('')),
    );
    await staging.put('absent', { password: 'late' });
    await staging.kubectl('rollout', 'status', 'deployment/web', '--timeout=2m');
    assert.equal(await passwordIn(staging), 'late');
  });
}
