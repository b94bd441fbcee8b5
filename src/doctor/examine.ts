import { createPodsApi, podScope } from '../kube/pods-api.ts';
import { parseRoleName, type RoleName } from '../wire/role-name.ts';
import { examineKubernetes, type Kubernetes } from './examine-kubernetes.ts';
import { examineVault } from './examine-vault.ts';
import { about, type Finding } from './finding.ts';
import { examineElection } from './kubernetes/election.ts';
import { examineKubelets } from './kubernetes/kubelets.ts';
import type { DoctorParts } from './parts.ts';
import { checkPods, gatherPods, rolesOfWaiting } from './pods/waiting-pods.ts';
import { examineRaftDir } from './raft-dir.ts';
import { examineKeepAlive } from './vault/keep-alive.ts';
import { examineAppRole, examinePki } from './vault/roles.ts';

/**
 * Checks everything that pods need to get their credentials. Read-only: it mints, issues and pushes
 * nothing.
 */
export async function examine(parts: DoctorParts): Promise<Finding[]> {
  const { settings, command, inPod, clock } = parts;
  const [kubernetes, vault] = await Promise.all([examineKubernetes(parts), examineVault(parts)]);
  const leader = command.pre
    ? []
    : [await examineElection(kubernetes.clients?.controller, settings.kubernetes, clock)];
  const { election } = settings;
  const raftDir = election.kind === 'raft' ? [await examineRaftDir(election.raftDir, inPod)] : [];
  const pods = command.pre ? { findings: [], roles: [] } : await examinePods(parts, kubernetes);
  const named = command.roles.map(parseRoleName).filter((role) => role !== undefined);
  const roles = [...new Set([...named, ...pods.roles])].map((role) =>
    examineAppRole(vault.client, settings.vault.appRoleMount, role),
  );
  return [
    ...kubernetes.findings,
    ...(await examineKubelets(kubernetes.clients?.own)),
    ...leader,
    ...raftDir,
    ...vault.findings,
    ...(await Promise.all(roles)),
    ...(settings.tokens.keepAlive ? [await examineKeepAlive(vault.client)] : []),
    ...(await examinePki(vault.client, settings.prometheus)),
    ...pods.findings,
  ];
}

async function examinePods(
  { settings, eligibility, clock }: DoctorParts,
  { clients }: Kubernetes,
): Promise<{ readonly findings: Finding[]; readonly roles: RoleName[] }> {
  if (clients === undefined) {
    return { findings: [about('pods').skipped('cannot query the API server')], roles: [] };
  }
  const { watch, podSelector } = settings.kubernetes;
  const facts = await gatherPods(createPodsApi(clients.controller, podScope(watch), podSelector));
  const findings = checkPods(facts, eligibility, clock.wallClock());
  return { findings, roles: rolesOfWaiting(facts, eligibility) };
}
