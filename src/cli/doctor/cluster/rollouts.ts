import {
  dryRunVersionsPatch,
  getWorkload,
  isGuarded,
} from '../../../controller/workloads/observe/workloads-api.ts';
import { explainRefusedPatch, GUARD_GUIDE } from '../../../controller/workloads/report/refusals.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { asKubeError } from '../../../shared/kube/api/kube-error.ts';
import { type Owner, ownerOf } from '../../../shared/kube/owner.ts';
import type { PodFacts } from '../../../shared/kube/pod-facts.ts';
import { asksForRollouts } from '../../../shared/kube/workloads/blocking-setting.ts';
import { canRollOut, kindOf, rbacRuleFor } from '../../../shared/kube/workloads/kinds.ts';
import type { Pod } from '../../../shared/wire/kubernetes.ts';
import type { DoctorDeps } from '../deps.ts';
import { about, type Finding } from '../finding.ts';
import { examineRight } from './kubernetes.ts';
import { examineLeftoverRecordRight, examineRecord } from './revision-record.ts';

type RolloutDeps = Pick<DoctorDeps, 'settings' | 'command' | 'inPod'>;

export interface Sample {
  readonly owner: Owner;
  readonly asks: boolean;
}

const it = about('rollouts.guard');

/** Proves with dry runs that the controllers can set their one annotation in a workload and write their record, and nothing else. */
export async function examineRollouts(
  client: KubeClient | undefined,
  deps: RolloutDeps,
  workloads: readonly Sample[],
): Promise<Finding[]> {
  const { settings, command, inPod } = deps;
  const isController = inPod || command.as !== undefined;
  if (command.pre) return [];
  if (!settings.rollouts.enabled) {
    if (client === undefined || !isController) return [];
    return [
      ...(await examineLeftoverRight(client, deps, workloads)),
      ...(await examineLeftoverRecordRight(client, settings.kubernetes)),
    ];
  }
  if (client === undefined) return [it.skipped('the API server cannot be asked')];
  if (!isController) {
    return [it.skipped('it limits only the controllers: run this without --config, or with --as')];
  }
  const { builtIn, custom } = chooseSamples(workloads, deps);
  const findings = await examineGuard(client, builtIn);
  for (const sample of custom)
    if (sample.asks) findings.push(...(await examineGuard(client, sample)));
  const namespace = (builtIn ?? custom[0])?.owner.namespace;
  return [...findings, ...(await examineRecord(client, settings.kubernetes, namespace))];
}

async function examineGuard(client: KubeClient, sample: Sample | undefined): Promise<Finding[]> {
  if (sample === undefined) return [it.skipped('there is no workload yet to try it on')];
  const { owner, asks } = sample;
  const name = nameOf(owner);
  try {
    if (!(await isGuarded(client, owner))) {
      const reason = `the controllers could change anything in the ${name}, so they start no rollout`;
      const remedy = `install the guard for their service account, which needs Kubernetes 1.33, or disable rollouts and remove their permission to patch workloads: ${GUARD_GUIDE}`;
      return [it.failed(reason, remedy)];
    }
    if (!isBuiltIn(owner) && (await getWorkload(client, owner)).blockedBy === 'workload-ref')
      return [
        it.ok(`it rejects a dry run on the ${name}, which has workloadRef and so gets no rollouts`),
      ];
    if (asks) await dryRunVersionsPatch(client, owner);
    const allowed = asks ? ', and accepts vault-versions' : '';
    return [it.ok(`in a dry run on the ${name}, it rejects another annotation${allowed}`)];
  } catch (thrown) {
    const error = asKubeError(thrown);
    if (error.kind === 'notFound') return [it.skipped(`the ${name} is not there to try it on`)];
    const { remedy } = explainRefusedPatch(error, owner);
    return [it.failed(`a dry run on the ${name} has failed: ${error.detail}`, remedy)];
  }
}

/** With rollouts off, the only finding is a right to patch that has no guard. */
async function examineLeftoverRight(
  client: KubeClient,
  deps: RolloutDeps,
  workloads: readonly Sample[],
): Promise<Finding[]> {
  const { watch } = deps.settings.kubernetes;
  const namespace = watch.kind === 'one' ? watch.name : undefined;
  const mayPatch = async (group: string, resource: string) =>
    (await examineRight(client, { verb: 'patch', group, resource, namespace })).result === 'ok';
  if (!(await mayPatch('apps', 'deployments')) && !(await mayPatch('argoproj.io', 'rollouts')))
    return [];
  const { builtIn, custom } = chooseSamples(workloads, deps);
  const findings: Finding[] = [];
  for (const { owner } of [builtIn ?? [], custom].flat()) {
    if ((await isGuarded(client, owner).catch(asKubeError)) !== false) continue;
    const reason = `rollouts are off, but the controllers could change anything in the ${nameOf(owner)}`;
    findings.push(
      it.warning(reason, `remove the rule ${rbacRuleFor(owner)} from their roles: ${GUARD_GUIDE}`),
    );
  }
  return findings;
}

function nameOf({ kind, namespace, name }: Owner): string {
  return sanitize(`${kind} ${namespace}/${name}`);
}

/** The pod's workload, if the guard can be tried on it. */
export function sampleOf(pod: PodFacts, { metadata }: Pod): Sample | undefined {
  if (pod.deleting) return undefined;
  const owner = ownerOf(pod, metadata);
  return canRollOut(owner) ? { owner, asks: asksForRollouts(metadata) } : undefined;
}

/**
 * A workload that asks for rollouts, or else any other that the controllers have the right to patch. Each custom resource has
 * a right and a guard of its own, so it gets a sample of its own.
 */
function chooseSamples(
  samples: readonly Sample[],
  { settings }: RolloutDeps,
): { builtIn: Sample | undefined; custom: Sample[] } {
  const { watch, serviceNamespace, service } = settings.kubernetes;
  const own = { namespace: serviceNamespace, kind: 'Deployment', name: service };
  const last = watch.kind === 'one' ? undefined : { owner: own, asks: false };
  const best = (some: Sample[] = []) => some.find(({ asks }) => asks) ?? some[0];
  const { builtIn, ...custom } = Object.groupBy(samples, ({ owner }) =>
    isBuiltIn(owner) ? 'builtIn' : owner.kind,
  );
  return {
    builtIn: best(builtIn) ?? last,
    custom: Object.values(custom).flatMap((some) => best(some) ?? []),
  };
}

function isBuiltIn(owner: Owner): boolean {
  return kindOf(owner).apiVersion === 'apps/v1';
}
