/** Changes the logins of apps under load, for the scenario `rotation`: `on-node.ts` starts it on the node. */

import { eventually } from '../../e2e/support/eventually.ts';
import { Reader } from '../../e2e/support/reader.ts';
import type { Load } from '../../e2e/support/rotation/load.ts';
import {
  type App,
  appWithRealSecret,
  appWithVariables,
  kvPath,
  leasePath,
  RotationRig,
} from '../../e2e/support/rotation/rig.ts';
import { REFRESH_SECONDS, REPLICAS } from '../../e2e/support/rotation/settings.ts';
import { existingVault } from '../../e2e/support/shop.ts';
import type { Values } from '../report/figure.ts';
import { serveParent } from '../rig/serve-parent.ts';
import { addInjector } from './install.ts';
import { injectedPod } from './pod-kinds.ts';
import { versionsOn } from './side-by-side.ts';

const WITH_LEASE = [
  appWithVariables('lease-rollout', leasePath('lease-rollout'), 'rollout'),
  appWithVariables('lease-restart', leasePath('lease-restart'), 'restart'),
  injected('lease-injector', leasePath('lease-injector'), '.Data'),
];
const WITH_KV = [
  appWithRealSecret('kv-rollout'),
  refreshed(appWithVariables('kv-restart', kvPath('kv-restart'), 'restart')),
  injected('kv-injector', kvPath('kv-injector'), '.Data.data'),
];
/** The requests go on until the old user has given no answer in so many, which covers an old pod's end. */
const QUIET_ANSWERS = 50;

await serveParent<object, Values>(async () => {
  await using undo = new AsyncDisposableStack();
  const reader = new Reader();
  const vault = undo.use(await existingVault(reader));
  const leased = WITH_LEASE.map(({ name }) => name);
  const rig = undo.use(await RotationRig.start(reader, vault, leased));
  for (const { name } of WITH_KV) await rig.changeLogin(name);
  await Promise.all([
    addInjector(reader, vault, [leasePath('lease-injector')]),
    rig.installWriter('kv-rollout'),
  ]);
  const versions = await versionsOn(vault);
  const kept = undo.move();
  return {
    versions,
    async answer() {
      const all = await Promise.all([...WITH_LEASE, ...WITH_KV].map((app) => measure(rig, app)));
      return Object.assign({}, ...all);
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
});

/** Deploys the app, follows one change of its login, and removes it. */
async function measure(rig: RotationRig, app: App): Promise<Values> {
  await using load = await rig.serve(app);
  const old = load.users();
  const writtenAt = WITH_KV.includes(app) && (await rig.changeLogin(app.name).then(Date.now));
  const arrivedAt = await eventually(
    `all replicas of ${app.name} serve with a new user`,
    async () => arrivalOf(load, old),
    900_000,
  );
  await load.stop();
  await rig.remove(app);
  const changedAt = writtenAt || Math.min(...load.users().slice(old.length).map(creationOf));
  return {
    [`${app.name}-failed`]: load.failures.length,
    [`${app.name}-sent`]: load.failures.length + load.answers.length,
    [`${app.name}-arrival`]: Math.round((arrivedAt - changedAt) / 1_000),
  };
}

/** When the last replica first answered with a new user; undefined while the old users may still be in use. */
function arrivalOf({ answers }: Load, old: readonly string[]): number | undefined {
  if (answers.slice(-QUIET_ANSWERS).some(({ user }) => old.includes(user))) return undefined;
  const fresh = answers.filter(({ user }) => !old.includes(user));
  return [...Map.groupBy(fresh, ({ pod }) => pod).values()][REPLICAS - 1]?.[0]?.at;
}

/** Vault ends a user's name with the second of its creation. */
function creationOf(user: string): number {
  return Number(user.split('-').at(-1)) * 1_000;
}

function refreshed(app: App): App {
  const refresh = { 'pod.boostport.com/vault-refresh': `${REFRESH_SECONDS}s` };
  return { ...app, annotations: { ...app.annotations, ...refresh } };
}

/** @param fields where the agent's template finds the secret's fields */
function injected(name: string, path: string, fields: string): App {
  const { labels, annotations } = injectedPod(path).metadata;
  const own = {
    'vault.hashicorp.com/agent-inject-template-greeting': `{{ with secret "${path}" }}{{ ${fields} | toJSON }}{{ end }}`,
    'vault.hashicorp.com/agent-inject-file-greeting': 'login.json',
    'vault.hashicorp.com/template-static-secret-render-interval': `${REFRESH_SECONDS}s`,
  };
  const env = [{ name: 'LOGIN_FILE', value: '/vault/secrets/login.json' }];
  return { name, labels, annotations: { ...annotations, ...own }, env };
}
