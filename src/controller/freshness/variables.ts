import { inBackground } from '../../shared/base/background.ts';
import { leadersNotice, type PodNotice } from '../../shared/kube/events/events-api.ts';
import { hasSucceeded } from '../../shared/kube/init-facts.ts';
import type { KubeletVersionOf, VariablesOnNode } from '../../shared/kube/kubelet-versions.ts';
import type { PodFacts } from '../../shared/kube/pod-facts.ts';
import { PodKeeper } from '../../shared/kube/pod-keeper.ts';
import { UNREADABLE_VARIABLES } from '../../shared/kube/sandbox.ts';
import { A_REAL_SECRET } from '../../shared/wire/from-vault.ts';
import { oldKubeletProblem } from '../../shared/wire/old-kubelet.ts';

type Suspicion = 'unreadable' | 'old-kubelet';

interface SuspectPod extends VariablesOnNode, Pick<PodFacts, 'uid' | 'namespace' | 'name'> {
  readonly suspicion: Suspicion;
}

/**
 * Warns about each pod whose variables were delivered, but whose kubelet can't read their file, or is too old for them.
 * Once a pod's check has begun, only the suspicion is stored, so that it is not checked twice.
 */
export class VariablesMonitor extends PodKeeper<SuspectPod | Suspicion, Disposable> {
  readonly #versionOf: KubeletVersionOf;
  readonly #write: (notice: PodNotice) => void;

  constructor(versionOf: KubeletVersionOf, write: (notice: PodNotice) => void) {
    super();
    this.#versionOf = versionOf;
    this.#write = write;
  }

  protected see(facts: PodFacts): void {
    const { uid, namespace, name, variables } = facts;
    const suspicion = suspicionOf(facts);
    if (!variables || !suspicion) {
      this.forget(uid);
    } else if (this.pods.get(uid) !== suspicion) {
      const pod = { uid, namespace, name, suspicion, ...variables };
      this.pods.set(uid, pod);
      if (this.work !== undefined) void this.#check(pod);
    }
  }

  protected forget(uid: string): void {
    this.pods.delete(uid);
  }

  /** The pods take turns, so that a new leader does not ask about all nodes at once. */
  protected startWork(): Disposable {
    return inBackground(async (signal) => {
      for (const pod of this.pods.values()) if (!signal.aborted) await this.#check(pod);
    });
  }

  async #check(pod: SuspectPod | Suspicion): Promise<void> {
    if (typeof pod === 'string') return;
    this.pods.set(pod.uid, pod.suspicion);
    if (pod.suspicion === 'unreadable') return this.#write(unreadableVariablesWarning(pod));
    const version = await this.#versionOf(pod.node);
    // Without an answer, the pod's next change or the next term tries again.
    if (version === undefined && this.pods.get(pod.uid) === pod.suspicion)
      this.pods.set(pod.uid, pod);
    const problem = oldKubeletProblem(version, pod.origin);
    if (problem !== undefined) this.#write(oldKubeletWarning(pod, problem));
  }
}

/**
 * A sidecar reports an old kubelet itself, also when it follows the init container in a Job. So does an init container
 * that learns the version from a push. But a pod with `vault-role` gets no push.
 */
function suspicionOf(pod: PodFacts): Suspicion | undefined {
  if (pod.hasUnreadableVariables) return 'unreadable';
  const hasNoSidecar = hasSucceeded(pod.initState) && !pod.initContainer?.endsWith('-sidecar');
  return hasNoSidecar ? 'old-kubelet' : undefined;
}

export function unreadableVariablesWarning({ uid, namespace, name }: PodNotice['pod']): PodNotice {
  const message = `The app can't start, because ${UNREADABLE_VARIABLES}. Use files or ${A_REAL_SECRET}.`;
  return leadersNotice({ uid, namespace, name }, 'VaultSecretFailed', 'unreadable', message);
}

export function oldKubeletWarning(
  { uid, namespace, name }: PodNotice['pod'],
  problem: string,
): PodNotice {
  return {
    pod: { uid, namespace, name },
    reason: 'VaultSecretFailed',
    topic: 'old-kubelet',
    sharedId: 'old-kubelet',
    message: `The app's variables from Vault are empty or have stray quotes, because ${problem}. Then replace the pod.`,
    urgency: 'usual',
  };
}
