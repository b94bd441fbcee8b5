/** A namespace's own writer, by docs/how-to/own-writer.md. */

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { stringify } from 'yaml';
import { messageFor } from '../../test/support/messages.ts';
import { readyPods } from '../support/pods.ts';
import { guide, shownIn, warningOf } from '../support/shop.ts';
import type { Team } from './team.ts';

const INSTALL = guide('how-to/own-writer', 'Install the writer');
const VALUES = 'deploy/helm/vault-secrets -n shop -f secrets.yaml';

export function ownWriter(team: Team): void {
  const { reader, namespace } = team;
  before(() =>
    reader.typed('kubectl label namespace shop pod-security.kubernetes.io/enforce=restricted'),
  );
  after(() =>
    reader.typed(`helm template second ${VALUES} | kubectl delete --ignore-not-found -f -
      helm uninstall secrets -n shop --ignore-not-found
      kubectl -n kube-system delete secret pull --ignore-not-found`),
  );

  test("the guide's Secrets exist when Helm returns, also in another namespace", async () => {
    // The namespace has a Secret `registry` already.
    reader.writes('more.yaml', stringify({ secrets: { pull: shownIn(INSTALL).secrets.registry } }));
    reader.substitutes(/-f secrets\.yaml --wait/, '-f more.yaml $&');
    await team.put('registry', { config: '{"auths":{}}' });
    await reader.types(INSTALL);
    assert.equal(await team.valueIn('settings', 'PASSWORD'), "it's a secret");
    assert.equal(await team.valueIn('pull', '.dockerconfigjson', 'kube-system'), '{"auths":{}}');
  });

  test("the chart works through inject, and takes another tool's Secret over", async () => {
    const entry =
      'secrets.settings=null,secrets.copy.from=secret/apps/shop/settings,secrets.copy.takeOver=if-equal';
    await reader.typed(`kubectl -n shop create secret generic copy --from-literal PASSWORD="it's a secret"
      helm template second ${VALUES} --set '${entry},imagePullSecrets[0].name=registry' | kubernetes-vault inject | kubectl apply -f -
      kubectl rollout status -n shop deployment/second-writer --timeout=2m`);
    assert.match(await team.kubectl('describe', 'secret/copy'), /written-by: \S+\/second\n/);
  });

  test('a secret that is deleted in Vault shows in an Event', async () => {
    const selector = 'app.kubernetes.io/instance=secrets';
    const [writer = assert.fail()] = await readyPods(namespace, selector, 1);
    await reader.typed(`vault kv delete secret/apps/shop/settings
      kubectl -n shop annotate pods -l ${selector} pod.boostport.com/vault-refresh-at="$(date +%s)"`);
    await warningOf(
      writer,
      'VaultSecretStale',
      messageFor('VaultSecretStale', 'entry-missing', `Secret ${namespace}/settings`),
    );
  });
}
