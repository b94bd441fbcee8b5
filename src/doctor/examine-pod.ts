import { hostPort, unfitPodIp } from '../base/ip.ts';
import type { KubeClient } from '../kube/api/kube-client.ts';
import { isStartedSidecar, type PodFacts } from '../kube/pod-facts.ts';
import { podScope } from '../kube/pods-api.ts';
import { parseRoleName } from '../wire/role-name.ts';
import { examineKubernetes } from './examine-kubernetes.ts';
import { examineVault } from './examine-vault.ts';
import { about, type Finding } from './finding.ts';
import { checkElectionForPod, examineElection } from './kubernetes/election.ts';
import { httpProbe, tlsProbe } from './net/probe.ts';
import type { DoctorParts } from './parts.ts';
import { examineLastEvent } from './pods/last-event.ts';
import {
  checkSteps,
  eligibilityIfRunning,
  type Found,
  findPod,
  ineligible,
  type PodName,
} from './pods/pod-steps.ts';
import { checkPort } from './pods/port.ts';
import { examinePodToken } from './vault/keep-alive.ts';
import { examineAppRole } from './vault/roles.ts';

/** Checks every step between one pod and its credential, in order. Changes nothing. */
export async function examinePod(parts: DoctorParts, name: PodName): Promise<Finding[]> {
  const { eligibility, clock } = parts;
  const { watch, podSelector } = parts.settings.kubernetes;
  const { findings, clients } = await examineKubernetes(parts);
  if (clients === undefined) {
    return [...findings, about('pod.exists').skipped('cannot query the API server')];
  }
  const [exists, found] = await findPod(clients.controller, name, podSelector);
  const seen = [...findings, exists];
  if (found === undefined) return seen;
  const { pod } = found;
  return [
    ...seen,
    ...checkSteps(found, podScope(watch), eligibility, clock.wallClock()),
    ...(isServed(pod)
      ? await examinePodToken(parts, pod)
      : await examineDelivery(parts, clients.controller, found)),
    await examineLastEvent(clients.own, pod, clock.wallClock()),
  ];
}

function isServed({ container }: PodFacts): boolean {
  if (container.kind === 'ended') return container.exitCode === 0;
  return container.kind === 'running' && isStartedSidecar(container);
}

/**
 * Checks everything from Vault to the pod's port. Vault comes before the election, because a
 * controller without a Vault token cannot become the leader.
 */
async function examineDelivery(
  parts: DoctorParts,
  client: KubeClient,
  found: Found,
): Promise<Finding[]> {
  const { settings, clock } = parts;
  const vault = await examineVault(parts);
  const role = parseRoleName(found.pod.approle ?? '');
  const roles =
    role === undefined
      ? []
      : [await examineAppRole(vault.client, settings.vault.appRoleMount, role)];
  return [
    ...vault.findings,
    ...roles,
    checkElectionForPod(await examineElection(client, settings.kubernetes, clock)),
    await examinePort(parts, found),
  ];
}

async function examinePort(
  { eligibility, inPod, clock }: DoctorParts,
  { pod, isNativeSidecar }: Found,
): Promise<Finding> {
  const it = about('pod.port');
  const [ip] = pod.ips;
  if (pod.container.kind !== 'running') return it.skipped('its init container is not running');
  if (ip === undefined || unfitPodIp(ip, eligibility.allowLoopback) !== undefined) {
    return it.skipped('it has no usable IP');
  }
  const eligible = eligibilityIfRunning(pod, eligibility);
  if (eligible.kind !== 'eligible') return it.skipped('the controller would not connect to it');
  const target = { ip, port: eligible.pod.port };
  const port = checkPort({ ...target, probe: await tlsProbe(target, clock) }, inPod);
  if (port.result !== 'ok' || isNativeSidecar) return port;
  // The spec does not show a KEEP_RENEWING from a ConfigMap, but only with it is there a /readyz.
  const ready = await httpProbe(new URL(`https://${hostPort(ip, target.port)}/readyz`), {}, clock);
  const keepsRenewing = ready.kind === 'answered' && ready.body === 'ok';
  return keepsRenewing
    ? ineligible(port.check, 'sidecar-not-native', pod.initContainer ?? '')
    : port;
}
