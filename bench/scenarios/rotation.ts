import { buildPeerImages } from '../../e2e/support/injector-images.ts';
import {
  LEASE_SECONDS,
  REFRESH_SECONDS,
  REPLICAS,
  REQUESTS_A_SECOND,
  START_SECONDS,
  TIMEOUT_SECONDS,
} from '../../e2e/support/rotation/settings.ts';
import { requireNodeAndInjector, startOnNode } from '../node/on-node.ts';
import type { Figure, Values } from '../report/figure.ts';
import type { Scenario } from './scenario.ts';

const COLUMNS = { rollout: '`rollout`', restart: '`restart`', injector: 'Injector' };
const SOURCES = { lease: 'A database user', kv: 'A KV secret' };

/** Each figure's id starts with the name of its app, such as `lease-rollout`. */
const FIGURES = Object.entries(SOURCES).flatMap(([source, what]) =>
  Object.entries(COLUMNS).flatMap(([way, program]): Figure[] => [
    {
      id: `${source}-${way}-failed`,
      label: `${what}: failed`,
      unit: 'requests',
      program,
      ...(way === 'rollout' && { target: { kind: 'zero' } }),
    },
    { id: `${source}-${way}-sent`, label: `${what}: sent`, unit: 'requests', program },
    {
      id: `${source}-${way}-arrival`,
      label: `${what}: until all replicas serve with the new value`,
      unit: 's',
      program,
    },
  ]),
);

export const rotation: Scenario = {
  name: 'rotation',
  title: 'Rotating database credentials under load',
  method:
    `On the same kind of node as in the scenario \`peers\`, six Deployments of ${REPLICAS} replicas run at the same ` +
    `time. Their app takes ${START_SECONDS} s to start, and authenticates to a real PostgreSQL server for each ` +
    'request. It has a startup probe that allows 30 s, a readiness probe and a `preStop` sleep of 5 s, and ' +
    `finishes its requests after SIGTERM. Each Service gets ${REQUESTS_A_SECOND} requests a second, on new ` +
    `connections and without retries. A request fails if it has no successful response within ${TIMEOUT_SECONDS} ` +
    's. Each run redeploys the apps and rotates their credentials only once, so that the kubelet’s back-off ' +
    'doesn’t delay a restart.\n\n' +
    `- **A database user** comes from Vault’s database secrets engine, with a max TTL of ${LEASE_SECONDS} s. Each ` +
    'tool decides when to replace it. Time is measured from when Vault creates the first new user.\n' +
    '- **A KV secret** is updated with a new user, and the old user stays valid. Time is measured from that ' +
    `write. All three methods read from Vault every ${REFRESH_SECONDS} s. With \`rollout\`, the app uses \`envFrom\` ` +
    'with a real Secret from the chart `vault-secrets`.\n' +
    '- **With `rollout` and `restart`**, the app has its credentials in environment variables. `restart` spreads ' +
    'the restarts over 300 s. This short lease leaves less time than that, so both replicas are down together ' +
    'more often than with a lease of a day.\n' +
    '- **The Injector’s app** rereads its file for each request, and is never restarted. That is the best case, ' +
    'and an app can do the same with the kubernetes-vault sidecar. The Injector itself doesn’t restart apps.',
  figures: FIGURES,
  withoutFloor: true,
  runSeconds: 400,
  prepareSeconds: 150,
  require: requireNodeAndInjector,
  async prepare(lab) {
    const node = await startOnNode<object, Values>(
      new URL('../node/rotation-process.ts', import.meta.url),
      await buildPeerImages(() => lab.folder()),
    );
    lab.noteVersions(node.versions);
    return { ...node, measure: () => node.ask({}) };
  },
};
