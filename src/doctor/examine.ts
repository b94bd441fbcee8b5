import { createPodsApi, podScope } from '../kube/pods-api.ts';
import { parseRoleName } from '../wire/role-name.ts';
import { examineKubernetes } from './examine-kubernetes.ts';
import { examineVault } from './examine-vault.ts';
import type { Finding } from './finding.ts';
import { examineElection } from './kubernetes/election.ts';
import { examineKubelets } from './kubernetes/kubelets.ts';
import type { DoctorParts } from './parts.ts';
import { examinePods } from './pods/waiting-pods.ts';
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
  const client = kubernetes.clients?.controller;
  const leader = command.pre ? [] : [await examineElection(client, settings.kubernetes, clock)];
  const { election } = settings;
  const raftDir = election.kind === 'raft' ? [await examineRaftDir(election.raftDir, inPod)] : [];
  const { watch, podSelector } = settings.kubernetes;
  const api = client && createPodsApi(client, podScope(watch), podSelector);
  const pods = command.pre ? { findings: [] } : await examinePods(api, parts);
  const named = command.roles.map(parseRoleName).filter((role) => role !== undefined);
  const roles = [...new Set([...named, ...(pods.roles ?? [])])].map((role) =>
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
