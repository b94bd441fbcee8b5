import { parseBoolean } from '../../shared/base/user-text.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { listAll } from '../../shared/kube/collections.ts';
import { createPodsApi, podScope } from '../../shared/kube/follow-pods.ts';
import { findByName, settingIn } from '../../shared/kube/init-facts.ts';
import { decodePod, hasEnded, type PodFacts } from '../../shared/kube/pod-facts.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import type { Pod, PodSpec } from '../../shared/wire/kubernetes.ts';
import { parseRoleName, type RoleName } from '../../shared/wire/role-name.ts';
import { decodeHeldSecrets, type HeldSecrets } from './held-secrets.ts';
import type { Holder } from './verdict.ts';

/** What a pod says about its token. It can write anything there, so Vault must confirm it. */
export interface TokenClaim
  extends Pick<PodFacts, 'uid' | 'namespace' | 'name' | 'usesNamespaceRole'> {
  readonly role: RoleName;
  /** Empty for a batch token. Undefined if the init container has not reported one. */
  readonly accessor: string | undefined;
  readonly ttlMs: number;
  /** The app does not have the token, and no lease ends with it. */
  readonly isUnused?: true;
}

export interface PodWithTokenClaim extends PodFacts {
  readonly held?: HeldSecrets | undefined;
  /** `opted-out` means that the pod has `vault-keep-alive: "false"`, so the controllers leave its token alone. */
  readonly claim?: TokenClaim | 'opted-out' | undefined;
}

/**
 * Like `decodePod`. A pod has a claim once an ordinary init container has delivered its token. A pod that logs in by
 * itself has none: Vault does not record which pod such a token belongs to.
 */
export function decodePodWithTokenClaim(json: Pod): PodWithTokenClaim | undefined {
  const facts = decodePod(json);
  if (facts === undefined) return undefined;
  const pod = { ...facts, held: decodeHeldSecrets(facts, json) };
  const { metadata, spec } = json;
  const wanted = settingIn(metadata?.annotations?.[ANNOTATION.keepAlive]);
  if (parseBoolean(wanted ?? '') === false) {
    return { ...pod, claim: 'opted-out', skipsKeepAlive: true };
  }
  if (leavesNoToken(pod, spec)) return { ...pod, skipsKeepAlive: true };
  return { ...pod, claim: claimOf(pod) };
}

/** Whether a sidecar keeps the token, also one that follows the init container of a Job, or the app logs in by itself. */
function leavesNoToken({ initContainer }: PodFacts, spec: PodSpec = {}): boolean {
  const [own, next] = [initContainer, `${initContainer}-sidecar`].map((name) =>
    findByName(name, spec.initContainers),
  );
  if (own === undefined) return false;
  if ([own, next].some((one) => one?.restartPolicy === 'Always')) return true;
  return findByName('RETRIEVE_TOKEN', own.env?.toReversed())?.value === 'false';
}

function claimOf(pod: PodWithTokenClaim): TokenClaim | undefined {
  const { uid, namespace, name, held, usesNamespaceRole } = pod;
  const role = parseRoleName(pod.approle ?? '');
  if (role === undefined || held === undefined || held.isSecretId) return;
  const { accessor, ttlSeconds = 0, use } = held.token ?? {};
  return {
    uid,
    namespace,
    name,
    role,
    accessor,
    ttlMs: ttlSeconds * 1_000,
    ...(usesNamespaceRole && { usesNamespaceRole }),
    ...(use === 'none' && { isUnused: true }),
  };
}

/** @param keepAlive the setting `tokens.keepAlive` */
export function asHolder({ held, claim }: PodWithTokenClaim, keepAlive: boolean): Holder {
  return { held, isKeptAlive: keepAlive && typeof claim === 'object' };
}

/** Whether the pod suffers if its token dies, and Vault can be asked about the token. */
export function isWorthChecking(claim: TokenClaim): claim is TokenClaim & { accessor: string } {
  return Boolean(claim.accessor) && !claim.isUnused;
}

/**
 * Asks without `podSelector`, because the watch also reports a pod as deleted when it loses a label.
 * The controller may list pods, but not get them.
 * @throws KubeError
 */
export async function isPodAlive(
  kube: KubeClient,
  { uid, namespace, name }: TokenClaim,
): Promise<boolean> {
  const pods = createPodsApi(
    kube,
    podScope({ kind: 'one', name: namespace }),
    undefined,
    decodePod,
  );
  const query = { fieldSelector: `metadata.name=${name}` };
  const [pod] = await listAll({ ...pods, listDeadlineMs: 10_000 }, query);
  return pod?.uid === uid && !hasEnded(pod);
}
