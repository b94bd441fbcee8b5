/** Three teams that share a writer, with the grant and the values of shared-writer.md. */

import { stringify } from 'yaml';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { eventually } from './eventually.ts';
import { applyObjects, kubectlJson } from './kubectl.ts';
import type { Passage, Reader } from './reader.ts';
import { guide, installBySetup, shownIn } from './shop.ts';

export const TEAMS = ['shop', 'billing', 'gone'];
/** Argo CD retries a failed sync for over five minutes before it applies the next commit. */
export const AFTER_RETRIES_MS = 480_000;

export function step(heading: string): Passage {
  return guide('how-to/shared-writer', heading);
}

/** Installs kubernetes-vault with the writer's grant, and stores two secrets of each team. Each has its path as its value. */
export async function installForTeams(reader: Reader): Promise<void> {
  const paths = TEAMS.flatMap((team) => [`${team}/settings`, `${team}/next`]);
  const access = shownIn(step('2. Grant the paths'));
  access.grants[0].read = paths.map((path) => `secret/apps/${path}`);
  reader.writes('access.yaml', stringify(access));
  await installBySetup(reader, '-f access.yaml');
  for (const path of paths) await reader.typed(`vault kv put secret/apps/${path} path=${path}`);
}

export async function createNamespaces(...names: readonly string[]): Promise<void> {
  await applyObjects(
    ...names.map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })),
  );
}

/** The guide's values, with an entry `TEAM.settings` for each of these paths, such as `shop/settings`. */
export function valuesFor(...paths: readonly string[]): KubeObject {
  const entries = paths.map((path) => {
    const [team] = path.split('/');
    const entry = { name: 'settings', namespaces: [team], from: `secret/apps/${path}` };
    return [`${team}.settings`, entry];
  });
  return { ...shownIn(step('3. Install the chart')), secrets: Object.fromEntries(entries) };
}

/** Waits until the Secret `settings` of each path's team has the value of that path. */
export async function teamsHave(...paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    const namespace = `--namespace=${path.split('/')[0]}`;
    const hasIt = async () =>
      (await kubectlJson<KubeObject>('get', 'secret/settings', namespace)).data.path === btoa(path);
    await eventually(`a Secret has ${path}`, hasIt, AFTER_RETRIES_MS, 1_000);
  }
}

/** The writer's list of entries, and the generation of its Deployment. */
export async function writerState(): Promise<unknown> {
  const objects = ['configmap,deployment', 'secrets-writer', '--namespace=vault-secrets'];
  const [list, deployment] = (await kubectlJson<KubeObject>('get', ...objects)).items;
  return [list.data, deployment.metadata.generation];
}
