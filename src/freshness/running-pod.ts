/** What a controller keeps of a pod that has its credential. There can be tens of thousands, so it is little. */

import { elements, type Fields, fields, text, time } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import {
  checkEligibility,
  type EligibilityOptions,
  pushTargetOf,
} from '../delivery/eligibility.ts';
import type { PushTarget } from '../delivery/pusher.ts';
import { findByName } from '../kube/init-facts.ts';
import { hasEnded, type PodFacts, roleOf } from '../kube/pod-facts.ts';
import type { ClaimingPod } from '../tokens/claim.ts';
import { type DeliveredToken, NO_TOKEN, parseToken } from '../wire/termination.ts';
import { hasVersions } from '../wire/versions.ts';

export interface ServedPod extends Pick<PodFacts, 'uid' | 'namespace' | 'name'> {
  /** Sanitised. */
  readonly role: string;
  /** It needs no controller, and its namespace may keep the leader out. */
  readonly usesVaultRole?: boolean;
}

/** Only a sidecar knows how its renewals are going, so it has to be asked. */
export interface PodWithSidecar extends ServedPod {
  readonly kind: 'sidecar';
  /** Undefined until the sidecar has started, and again while it restarts. */
  readonly target: PushTarget | undefined;
  readonly isReady: boolean;
  readonly restartCount: number;
  /** The earliest start of the running containers that take variables from the sidecar. Infinity if none runs. */
  readonly appStartedAt: number;
}

/** Its init container has exited, and left all that can be known in its termination message. */
export interface PodWithoutSidecar extends ServedPod {
  readonly kind: 'no-sidecar';
  readonly token: Omit<DeliveredToken, 'accessor'>;
  /** Milliseconds since the Unix epoch, by the node's clock. */
  readonly deliveredAt: number;
  readonly appRenewsToken: boolean;
  /** Rollouts replace the pod before a certificate expires, and warn of the secrets that they cannot follow. */
  readonly isRolled?: boolean;
}

export type RunningPod = PodWithSidecar | PodWithoutSidecar;

/** @param json the `v1` Pod */
export function decodeRunningPod(
  facts: ClaimingPod,
  json: Fields,
  options: EligibilityOptions,
): RunningPod | 'unknown' | undefined {
  const { initContainer, container, uid, namespace, name } = facts;
  const asked = roleOf(facts);
  if (!asked || facts.deleting || hasEnded(facts)) return undefined;
  const spec = findByName(initContainer, fields(json['spec'])['initContainers']);
  const status = findByName(initContainer, fields(json['status'])['initContainerStatuses']) ?? {};
  const pod = {
    uid,
    namespace,
    name,
    role: sanitize(asked),
    ...(facts.vaultRole !== undefined && { usesVaultRole: true }),
  };
  if (spec?.['restartPolicy'] === 'Always') {
    const target = targetOf(facts, options);
    if (target === 'unknown') return target;
    const isReady = status['ready'] === true;
    const restartCount = 'start' in container ? container.start.restartCount : 0;
    const appStartedAt = variablesStart(json, spec);
    return { kind: 'sidecar', ...pod, target, isReady, restartCount, appStartedAt };
  }
  const { message, finishedAt } = fields(fields(status['state'])['terminated']);
  if (container.kind !== 'ended' || container.exitCode !== 0 || message === NO_TOKEN) return;
  const [delivered, deliveredAt] = [parseToken(text(message) ?? ''), time(finishedAt)];
  if (delivered === undefined || deliveredAt === undefined) return 'unknown';
  const { accessor: _accessor, ...token } = delivered;
  const appRenewsToken = facts.claim === 'opted-out';
  const rolled = hasVersions(text(message) ?? '') && { isRolled: true };
  return { kind: 'no-sidecar', ...pod, token, deliveredAt, appRenewsToken, ...rolled };
}

/** Of the pods with an AppRole, the controller connects only to those that it would push to if they were waiting. */
function targetOf(
  facts: PodFacts,
  options: EligibilityOptions,
): PushTarget | 'unknown' | undefined {
  const { container } = facts;
  if (container.kind !== 'running' || !container.sidecarStarted) return undefined;
  if (facts.vaultRole !== undefined) {
    const address = pushTargetOf(facts, container, options);
    return 'reason' in address ? 'unknown' : address;
  }
  const waiting = { ...facts, container: { ...container, sidecarStarted: false } };
  const found = checkEligibility(waiting, options);
  return found.kind === 'eligible' ? { ip: found.pod.ip, port: found.pod.port } : 'unknown';
}

/** If no container has a `fileKeyRef` to the sidecar's volume, any of the app's may load the variables itself. */
function variablesStart(json: Fields, sidecar: Fields): number {
  const [spec, status] = [fields(json['spec']), fields(json['status'])];
  const volumes = new Set(elements(sidecar['volumeMounts']).map((mount) => fields(mount)['name']));
  const isOurs = (variable: unknown) => {
    const { volumeName } = fields(fields(fields(variable)['valueFrom'])['fileKeyRef']);
    return volumeName !== undefined && volumes.has(volumeName);
  };
  const apps = elements(spec['containers']).map(fields);
  const takers = [...elements(spec['initContainers']).map(fields), ...apps].filter(({ env }) =>
    elements(env).some(isOurs),
  );
  const names = new Set((takers.length > 0 ? takers : apps).map(({ name }) => name));
  return [status['initContainerStatuses'], status['containerStatuses']]
    .flatMap(elements)
    .map(fields)
    .filter(({ name }) => names.has(name))
    .map(({ state }) => time(fields(fields(state)['running'])['startedAt']) ?? Infinity)
    .reduce((earliest, start) => Math.min(earliest, start), Infinity);
}
