import assert from 'node:assert/strict';
import { eventually } from './eventually.ts';
import { kubectl } from './kubectl.ts';

/** The kinds of objects outside of namespaces, and the namespaces. */
const KINDS =
  'namespaces,clusterroles,clusterrolebindings,persistentvolumes,customresourcedefinitions,mutatingadmissionpolicies,validatingadmissionpolicies';

/** The names of all objects that remain after their namespaces. */
export async function objectsOfCluster(): Promise<readonly string[]> {
  const names = await kubectl('get', KINDS, '--output=name');
  return names.trim().split('\n').toSorted();
}

/** Waits until the cluster has the same objects as before, and no others. */
export async function nothingLeft(before: readonly string[]): Promise<void> {
  await eventually('everything is gone', async () => {
    const left = (await objectsOfCluster()).filter((name) => !before.includes(name));
    assert.deepEqual(left, []);
    return true;
  });
}
