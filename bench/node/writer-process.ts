/** Installs the chart vault-secrets on the node, and changes its secrets for each run: `on-node.ts` starts it there. */

import { randomBytes } from 'node:crypto';
import { eventually } from '../../e2e/support/eventually.ts';
import { kubectl } from '../../e2e/support/kubectl.ts';
import { podsOf } from '../../e2e/support/pods.ts';
import { Reader } from '../../e2e/support/reader.ts';
import { existingVault, installBySetup, SHOP } from '../../e2e/support/shop.ts';
import type { Values } from '../report/figure.ts';
import { serveParent } from '../rig/serve-parent.ts';
import { REFRESH_SECONDS, SECRETS } from '../scenarios/real-secrets.ts';
import { memoryBesideApps } from './costs.ts';

const NAMES = Array.from({ length: SECRETS }, (_, index) => `secret-${index}`);
const POLL_MS = 700;

await serveParent<object, Values>(async () => {
  const reader = new Reader();
  const vault = await existingVault(reader);
  const changeAll = async () => {
    const data = { key: randomBytes(500).toString('hex') };
    for (const name of NAMES)
      await vault.request('POST', `secret/data/apps/shop/${name}`, { data });
    return btoa(data.key);
  };
  await installBySetup(reader);
  await changeAll();
  const secrets = Object.fromEntries(
    NAMES.map((name) => [name, { from: `secret/apps/shop/${name}` }]),
  );
  reader.writes('secrets.json', JSON.stringify({ secrets, refresh: `${REFRESH_SECONDS}s` }));
  await reader.typed(`helm install secrets deploy/helm/vault-secrets ${SHOP} --create-namespace --wait \
    -f secrets.json --set global.imageRegistry=$REGISTRY`);
  const uids = (await podsOf('shop', 'app.kubernetes.io/name=vault-secrets')).map(
    ({ metadata }) => metadata.uid,
  );
  return {
    versions: [],
    async answer() {
      const value = await changeAll();
      const changedAt = performance.now();
      let memory = 0;
      const hasArrived = async () => {
        memory = Math.max(memory, memoryBesideApps(uids));
        const values = await kubectl(
          'get',
          'secrets',
          SHOP,
          '--output=jsonpath={.items[*].data.key}',
        );
        return values.split(' ').filter((one) => one === value).length === SECRETS;
      };
      await eventually('all Secrets have changed', hasArrived, 3_000 * REFRESH_SECONDS, POLL_MS);
      return { memory, arrival: (performance.now() - changedAt) / 1_000 };
    },
    [Symbol.asyncDispose]: () => vault[Symbol.asyncDispose](),
  };
});
