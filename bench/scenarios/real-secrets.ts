import { requireNode, startOnNode } from '../node/on-node.ts';
import type { Values } from '../report/figure.ts';
import type { Scenario } from './scenario.ts';

export const SECRETS = 100;
export const REFRESH_SECONDS = 30;

export const realSecrets: Scenario = {
  name: 'real-secrets',
  title: `The writer of ${SECRETS} real Secrets`,
  method:
    `The chart \`vault-secrets\` maintains ${SECRETS} Secrets of 1 kB on the node, and refreshes them every ` +
    `${REFRESH_SECONDS} s. Each run changes all of their secrets in Vault, and then polls the Secrets about once ` +
    'a second. Time is measured from the last change. Memory is the private memory of both containers, sampled at ' +
    'each poll.',
  figures: [
    {
      id: 'memory',
      label: 'Memory of the pod, at its highest',
      unit: 'MB',
      target: { kind: 'absolute', atMost: 35 },
    },
    {
      id: 'arrival',
      label: 'Until the last Secret has changed',
      unit: 's',
      target: { kind: 'absolute', atMost: REFRESH_SECONDS },
    },
  ],
  withoutFloor: true,
  runSeconds: REFRESH_SECONDS,
  prepareSeconds: 60,
  require: requireNode,
  async prepare() {
    const node = await startOnNode<object, Values>(
      new URL('../node/writer-process.ts', import.meta.url),
    );
    return {
      measure: () => node.ask({}),
      [Symbol.asyncDispose]: () => node[Symbol.asyncDispose](),
    };
  },
};
