/** The two auth mounts. Their description says which cluster and folder they serve. */
import { mountMark, SETUP_MARK } from '../access/marks.ts';
import type { Change } from './change.ts';
import { movingControllers } from './destination.ts';
import { leavesOverlap } from './folders.ts';
import { type Objection, Refusal } from './refusal.ts';
import type { Situation } from './situation.ts';

const MARK = new RegExp(`^${SETUP_MARK}cluster ([^,]*), folder ([^,]*), controllers in ([^,]*)$`);

export function refuseTakenName(what: string): never {
  throw new Refusal(
    `${what} exists, and kubernetes-vault has not created it. Choose another name with "cluster" in the access file.`,
  );
}

/** @throws Refusal if a mount is someone else's */
export function mountObjections(situation: Situation): Objection[] {
  const { plan, names, vault } = situation;
  for (const mount of [names.accounts, names.pods]) {
    const description = vault.mounts.get(mount)?.description;
    if (description !== undefined && !description.startsWith(SETUP_MARK))
      refuseTakenName(`auth/${mount}`);
  }
  const [mount] = mountsToRetune(situation);
  if (mount === undefined) return [];
  const [, id, folder, namespace] = MARK.exec(vault.mounts.get(mount)?.description ?? '') ?? [];
  const objections: Objection[] = [];
  if (id !== plan.cluster.id) {
    const lines = [
      `auth/${mount} was set up for another cluster of the name ${plan.cluster.name}. Taking it over, as for a rebuilt cluster, would lock that cluster's pods out.`,
      'Check the context of your kubeconfig, or give this cluster a name of its own with "cluster" in the access file.',
    ];
    objections.push({ risk: 'cluster', lines });
  }
  if (folder && folder !== `${plan.kv}/${plan.folder}` && !leavesOverlap(situation)) {
    const lines = [
      `The folder of the cluster ${plan.cluster.name} would change from ${folder} to ${plan.kv}/${plan.folder}. New pods would look for their secrets there.`,
      'Check "kv" and "folder" in the access file, and the context of your kubeconfig.',
    ];
    objections.push({ risk: 'folder', lines });
  }
  if (namespace && namespace !== plan.namespace)
    objections.push(movingControllers(namespace, plan));
  return objections;
}

export function mountsToRetune({ plan, names, vault }: Situation): string[] {
  const isOutdated = (description?: string) =>
    description !== undefined && description !== mountMark(plan);
  return [names.accounts, names.pods].filter((one) =>
    isOutdated(vault.mounts.get(one)?.description),
  );
}

export function enableMount({ plan, vault }: Situation, mount: string, type: string): Change[] {
  if (vault.mounts.has(mount)) return [];
  const body = { type, description: mountMark(plan) };
  return [{ kind: 'enable', mount, body, summary: `enable auth/${mount}, of the type ${type}` }];
}

export function describeMounts(situation: Situation): Change[] {
  const description = mountMark(situation.plan);
  return mountsToRetune(situation).map((mount) => ({
    kind: 'write',
    path: `sys/auth/${mount}/tune`,
    body: { description },
    summary: `describe auth/${mount} as: ${description}`,
  }));
}

/** With lockout, five failed logins of one pod would lock its whole namespace. */
export function disableLockout({ names: { pods }, vault }: Situation): Change[] {
  if (vault.mounts.get(pods)?.isLockoutDisabled) return [];
  const body = { user_lockout_config: { lockout_disable: true } };
  const summary = `disable the user lockout of auth/${pods}`;
  return [{ kind: 'write', path: `sys/auth/${pods}/tune`, body, summary }];
}
