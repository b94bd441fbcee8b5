/** Checks of the tokens of running pods that have no sidecar. They need the rights of `tokens.keepAlive`. */

import {
  isWorthChecking,
  type PodWithTokenClaim,
  type TokenClaim,
} from '../../../controller/pods/token-claim.ts';
import { type Accessors, vaultAccessors } from '../../../controller/tokens/accessors.ts';
import { type Clock, pause } from '../../../shared/base/clock.ts';
import { formatDuration } from '../../../shared/base/duration.ts';
import { isKubeError, type KubeError } from '../../../shared/kube/api/kube-error.ts';
import { hasEnded } from '../../../shared/kube/pod-facts.ts';
import type { VaultClient } from '../../../shared/vault/client/vault-client.ts';
import { isVaultError, vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import { TOKEN_RISKS } from '../../../shared/wire/problems/running-pods.ts';
import type { DoctorDeps } from '../deps.ts';
import { about, type Finding } from '../finding.ts';
import { skipIfGivenUp } from '../vault/pace.ts';
import { examineVault } from '../vault/vault.ts';
import { examineKeepAlive } from '../vault/vault-policy.ts';
import { examinePodLeases } from './leases.ts';
import type { FoundPod } from './pod-steps.ts';

export type KeptToken = TokenClaim & { readonly accessor: string };

/** Enough to notice a restore of Vault. The leader checks all tokens. */
const MAX_LOOKUPS = 50;
/** A node of Vault that lags does not know a new token yet. */
const SECOND_LOOK_MS = 1_000;

/** Checks that Vault still knows the tokens that the controllers keep alive, or an even sample of them. */
export async function examineTokens(
  deps: DoctorDeps,
  pods: { readonly tokens: readonly KeptToken[] } | KubeError | undefined,
  client: VaultClient | undefined,
): Promise<Finding[]> {
  const { settings, command } = deps;
  if (!settings.tokens.keepAlive || command.pre) return [];
  const it = about('pods.tokens');
  if (pods === undefined) return [it.skipped('cannot query the API server')];
  if (client === undefined) return [it.skipped('cannot query Vault')];
  if (isKubeError(pods)) return [it.skipped(`the pods cannot be listed: ${pods.message}`)];
  const claims = pods.tokens;
  if (claims.length === 0)
    return [it.ok('no running pod depends on the controllers for its token')];
  return await examineSample(deps, client, claims).catch((error) => [skipIfGivenUp(it)(error)]);
}

async function examineSample(
  deps: DoctorDeps,
  client: VaultClient,
  claims: readonly KeptToken[],
): Promise<Finding[]> {
  const it = about('pods.tokens');
  const step = Math.ceil(claims.length / MAX_LOOKUPS);
  const sample = claims.filter((_, at) => at % step === 0);
  const dead = await findDead(accessorsOf(deps, client), sample, deps.clock).catch(vaultFailure);
  if (isVaultError(dead)) return [it.skipped(`a lookup failed: ${dead.detail}`)];
  const rest = step === 1 ? '' : `; kubernetes-vault status covers all ${claims.length}`;
  const summary = `${sample.length} looked up, ${dead.length} dead${rest}`;
  const { message: reason, remedy } = TOKEN_RISKS.gone.explain();
  return [
    it.ok(summary),
    ...dead.map(({ namespace, name }) =>
      about('pods.tokens', `${namespace}/${name}`).failed(reason, remedy),
    ),
  ];
}

export function claimToCheck(pod: PodWithTokenClaim): KeptToken | undefined {
  if (pod.deleting || hasEnded(pod)) return undefined;
  return typeof pod.claim === 'object' && isWorthChecking(pod.claim) ? pod.claim : undefined;
}

/** @throws VaultError */
async function findDead<T extends { readonly accessor: string }>(
  vault: Accessors,
  tokens: readonly T[],
  clock: Clock,
): Promise<T[]> {
  const unknownOf = async (some: readonly T[]) => {
    const unknown: T[] = [];
    for (const one of some) {
      if ((await vault.timeLeft(one.accessor)) === undefined) unknown.push(one);
    }
    return unknown;
  };
  const doubtful = await unknownOf(tokens);
  if (doubtful.length > 0) await pause(clock, SECOND_LOOK_MS);
  return await unknownOf(doubtful);
}

/** Checks the token and the leases of a served pod. It logs in to Vault at most once, and only if a check needs Vault. */
export async function examineTokenAndLeases(deps: DoctorDeps, found: FoundPod): Promise<Finding[]> {
  let vault: Awaited<ReturnType<typeof examineVault>> | undefined;
  const connect = async () => {
    vault ??= await examineVault(deps);
    return vault.client;
  };
  const ofToken = await examinePodToken(deps, found, connect);
  const ofLeases = await examinePodLeases({ settings: deps.settings, connect }, found);
  return [...(vault?.findings ?? []), ...ofToken, ...ofLeases];
}

/** Checks that the token will last as long as the pod, without renewing it. */
async function examinePodToken(
  deps: DoctorDeps,
  { pod }: FoundPod,
  connect: () => Promise<VaultClient | undefined>,
): Promise<Finding[]> {
  if (!deps.settings.tokens.keepAlive || hasEnded(pod)) return [];
  const it = about('pod.token');
  const claim = typeof pod.claim === 'object' ? pod.claim : undefined;
  const { accessor = '', use } = pod.held?.token ?? {};
  if (use === 'none') return [it.skipped('it has its secrets, and no longer needs its token')];
  if (claim === undefined && accessor === '') {
    return [it.skipped('its sidecar or its app looks after the token')];
  }
  const client = await connect();
  const rights = await examineKeepAlive(client, deps.settings.namespaceRoles);
  if (client === undefined) return [rights, it.skipped('cannot query Vault')];
  const vault = accessorsOf(deps, client);
  const examining = claim ? examineKept(vault, claim) : examineLeftAlone(vault, pod, accessor);
  const found = await examining.catch(vaultFailure).catch(skipIfGivenUp(it));
  return [rights, isVaultError(found) ? it.skipped(`its lookup failed: ${found.detail}`) : found];
}

async function examineKept(vault: Accessors, claim: TokenClaim): Promise<Finding> {
  const it = about('pod.token');
  const found = await vault.lookUp(claim);
  const left = found.isOwn ? `; it has ${formatDuration(found.leftMs)} left` : '';
  if (found.risk === undefined) return it.ok(`its token can be kept alive${left}`);
  const { message: reason, remedy } = TOKEN_RISKS[found.risk].explain();
  return (found.risk === 'gone' ? it.failed : it.warning)(reason + left, remedy);
}

/** Only a warning, because the app may be done with this token, or have another by now. */
async function examineLeftAlone(
  vault: Accessors,
  { claim }: PodWithTokenClaim,
  accessor: string,
): Promise<Finding> {
  const it = about('pod.token');
  const why =
    claim === 'opted-out' ? `it opts out with ${ANNOTATION.keepAlive}` : 'it logs in by itself';
  if ((await vault.timeLeft(accessor)) !== undefined) {
    return it.ok(`its token is valid; the controllers do not renew it, because ${why}`);
  }
  return it.warning(
    `the controllers' Vault does not know the token that the pod got at its start, and they do not watch it, because ${why}`,
    'if the app has lost its access, check that a new pod gets its secrets, and only then recreate this one',
  );
}

function accessorsOf({ settings }: DoctorDeps, client: VaultClient): Accessors {
  return vaultAccessors(client, settings.vault.appRoleMount, settings.namespaceRoles?.mount);
}
