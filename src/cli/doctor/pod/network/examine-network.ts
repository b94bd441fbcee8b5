/** Names the NetworkPolicies that keep a pod waiting or cut its sidecar off, and offers policies that allow what it needs. */

import { advise, runnable } from '../../../../shared/base/advice.ts';
import { messageOf } from '../../../../shared/base/errors.ts';
import { text } from '../../../../shared/base/json.ts';
import { sanitize } from '../../../../shared/base/sanitize.ts';
import type { KubeClient } from '../../../../shared/kube/api/kube-client.ts';
import { isKubeError } from '../../../../shared/kube/api/kube-error.ts';
import type { NetworkPolicy } from '../../../../shared/wire/kubernetes.ts';
import { judge } from '../../../common/network/policy-rules.ts';
import type { DoctorDeps } from '../../deps.ts';
import { about, type Finding } from '../../finding.ts';
import type { FoundPod } from '../pod-steps.ts';
import { allowingPolicy } from './allowing-policy.ts';
import {
  type ClusterObjects,
  objectsFromApiServer,
  objectsFromList,
  readList,
} from './cluster-objects.ts';
import { findNeeds, type Need } from './needed-connections.ts';

/** What the doctor saw when it connected to the pod's port from a controller's pod. */
export type PortSeen = 'answers' | 'silent' | 'unknown';

const LIST_KINDS = runnable("kubectl api-resources | grep -i 'network.*polic'");
const OTHER_CAUSES = advise`look for other kinds of policies: ${LIST_KINDS} lists them, such as Cilium's and Calico's. Also check service meshes, firewalls between the nodes, and whether the network plugin ignores endPort`;

/**
 * The controllers may not list policies, so in their pod they are an input.
 * @param client has the rights of the user who runs the doctor
 */
export async function examineNetwork(
  { command, settings }: Pick<DoctorDeps, 'command' | 'settings'>,
  client: KubeClient,
  { pod, json }: FoundPod,
  push: {
    readonly port: number | undefined;
    readonly reversePort?: number | undefined;
    readonly seen: PortSeen;
    /** The leader has reported that no reverse connection has come. */
    readonly hasNotConnected?: boolean;
  },
): Promise<Finding[]> {
  const it = about('pod.network');
  const remedy = advise`run this on your own machine, with permission to read them: ${runnable(`kubernetes-vault doctor pod ${pod.namespace}/${pod.name}`)}`;
  let objects = objectsFromApiServer(client);
  if (command.networkPolicies !== undefined) {
    try {
      objects = objectsFromList(await readList(command.networkPolicies), objects);
    } catch (error) {
      const reason = `the input of --network-policies cannot be used: ${sanitize(messageOf(error))}`;
      return [it.warning(reason, remedy)];
    }
  }
  const own = await objects.policies(pod.namespace);
  if (own instanceof Error) {
    const isDenied = isKubeError(own) && own.kind === 'forbidden';
    const reason = `the NetworkPolicies cannot be read (${isDenied ? 'no permission' : own.message})`;
    return [
      push.seen === 'silent'
        ? it.warning(reason, remedy)
        : it.skipped(advise`${reason}; ${remedy}`),
    ];
  }
  const { port: pushPort, reversePort } = push;
  const waiting = { json, initContainer: pod.initContainer, pushPort, reversePort };
  const installation = { ...settings.kubernetes, vaultUrl: settings.vault.url };
  const needs = await findNeeds(objects, waiting, installation);
  return await checkNeeds(objects, needs, push.seen, push.hasNotConnected);
}

/** Returns one finding for each need. */
export async function checkNeeds(
  objects: ClusterObjects,
  needs: readonly Need[],
  seen: PortSeen,
  hasNotConnected = false,
): Promise<Finding[]> {
  const policies: NetworkPolicy[] = [];
  const unread = new Set<string>();
  for (const namespace of new Set(
    needs.flatMap((need) => [need, need.reverse ?? need].flatMap(namespacesOf)),
  )) {
    const found = await objects.policies(namespace);
    if (found instanceof Error) unread.add(namespace);
    else policies.push(...found);
  }
  const isIgnored =
    seen === 'answers' &&
    needs.some((need) => need.subject === 'push' && blocksOf(policies, need).some(isCertain));
  return needs.map((need) => {
    const it = about('pod.network', need.subject);
    const blocks = blocksOf(policies, need);
    const [isPush, isBlocked] = [need.subject === 'push', blocks.some(isCertain)];
    if (isPush && seen === 'answers' && !isBlocked) return it.ok(`nothing keeps ${need.words}`);
    if (blocks.length > 0) return blockedFinding(policies, need, isIgnored, hasNotConnected);
    const missing = [...new Set(namespacesOf(need))].filter((one) => unread.has(one));
    const but = missing.length > 0 ? `, but those in ${missing.join(' and ')} cannot be read` : '';
    const reason = `no NetworkPolicy keeps ${need.words}${but}`;
    if (isPush && seen === 'silent') return it.warning(reason, OTHER_CAUSES);
    return missing.length > 0 ? it.skipped(reason) : it.ok(reason);
  });
}

function namespacesOf({ connections }: Need): string[] {
  return connections.flatMap(({ from, to }) =>
    [from, to].flatMap(({ pod }) => pod?.namespace ?? []),
  );
}

/** One end of a connection that its policies don't allow, or may not allow. */
interface Block {
  readonly isCertain: boolean;
  /** Such as `shop/deny-all (ingress)`. */
  readonly names: readonly string[];
  readonly manifests: readonly NetworkPolicy[];
}

function isCertain(block: Block): boolean {
  return block.isCertain;
}

function blocksOf(policies: readonly NetworkPolicy[], { connections }: Need): Block[] {
  return connections.flatMap((connection) =>
    (['Egress', 'Ingress'] as const).flatMap((direction) => {
      const { allowed, isolating } = judge(policies, direction, connection);
      if (allowed === 'yes') return [];
      // If it is unknown which of the policies select the pod, each of them needs its own addition.
      const models = allowed === 'no' ? isolating.slice(0, 1) : isolating;
      return {
        isCertain: allowed === 'no',
        names: isolating.map((policy) => `${nameOf(policy)} (${direction.toLowerCase()})`),
        manifests: models.map((model) => allowingPolicy(model, direction, connection)),
      };
    }),
  );
}

/** @param isIgnored whether the pod's port answers although policies forbid that */
function blockedFinding(
  policies: readonly NetworkPolicy[],
  need: Need,
  isIgnored: boolean,
  hasNotConnected: boolean,
): Finding {
  const it = about('pod.network', need.subject);
  const direct = obstacleTo(policies, need);
  const reverse = need.reverse && obstacleTo(policies, need.reverse);
  const { which, apply, manifests } = direct;
  if (!direct.isCertain) {
    const reason = `${which} may keep ${need.words}: that depends on the network plugin, or on addresses and labels that the doctor cannot see`;
    return { ...it.warning(reason, `if that connection fails, ${apply}`), manifests };
  }
  if (reverse?.isCertain === false && !hasNotConnected) {
    const reason = `${direct.sentence}, so the pod connects to the controllers instead`;
    const remedy = `nothing, unless its last Event says that it has not connected. Then ${apply}`;
    return { ...it.warning(reason, remedy), manifests };
  }
  if (isIgnored) {
    const reason = `${which} would keep ${need.words}, but the pod's port answers, so the network plugin seems to ignore policies`;
    return { ...it.warning(reason, `before policies are enforced, ${apply}`), manifests };
  }
  if (reverse === undefined) return { ...it.failed(direct.sentence, apply), manifests };
  if (!reverse.isCertain) {
    const reason = `${direct.sentence}, and the pod has not connected to the controllers either`;
    const remedy = `${apply}. Or see the init container's log: its image is too old, DNS fails, or the network blocks it or hides its address`;
    return { ...it.failed(reason, remedy), manifests };
  }
  const smaller = reverse.manifests.length < manifests.length ? reverse : direct;
  const reason = `both directions are closed: ${direct.sentence}, and ${reverse.sentence}`;
  return { ...it.failed(reason, smaller.apply), manifests: smaller.manifests };
}

/** The policies in the way of one need, in words, and the manifests that would open it. */
interface Obstacle extends Omit<Block, 'names'> {
  readonly which: string;
  readonly sentence: string;
  readonly apply: string;
}

function obstacleTo(policies: readonly NetworkPolicy[], need: Need): Obstacle {
  const blocks = blocksOf(policies, need);
  const names = [...new Set(blocks.flatMap((block) => block.names))];
  const byName = new Map(blocks.flatMap((one) => one.manifests).map((one) => [nameOf(one), one]));
  const [kind, keep] = names.length > 1 ? ['NetworkPolicies', 'keep'] : ['NetworkPolicy', 'keeps'];
  const which = `the ${kind} ${names.join(', ')}`;
  return {
    isCertain: blocks.some(isCertain),
    which,
    sentence: `${which} ${keep} ${need.words}`,
    apply: `apply ${[...byName.keys()].join(' and ')} from this report, which isolates no other pod`,
    manifests: [...byName.values()],
  };
}

function nameOf(policy: NetworkPolicy): string {
  const { namespace, name } = policy.metadata ?? {};
  return `${sanitize(text(namespace) ?? '')}/${sanitize(text(name) ?? '')}`;
}
