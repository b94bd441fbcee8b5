import { inBackground } from '../../shared/base/background.ts';
import { leadersNotice, type PodNotice } from '../../shared/kube/events/events-api.ts';
import type { KubeletVersionOf } from '../../shared/kube/kubelet-versions.ts';
import { UNREADABLE_VARIABLES } from '../../shared/kube/sandbox.ts';
import { A_REAL_SECRET } from '../../shared/wire/from-vault.ts';
import { oldKubeletProblem } from '../../shared/wire/old-kubelet.ts';
import type { PodStore } from '../pods/store.ts';
import type { StoredPod } from '../pods/stored-pod.ts';

export interface VariablesDeps {
  readonly pods: PodStore;
  readonly kubeletVersionOf: KubeletVersionOf;
  readonly write: (notice: PodNotice) => void;
}

/** Warns once in a term about each pod whose variables were delivered, but whose kubelet can't read them, or is too old. */
export function checkVariables({ pods, kubeletVersionOf, write }: VariablesDeps): Disposable {
  /** The UIDs of the pods that are still to be checked. If a node doesn't answer, the pod's next change tries again. */
  const unchecked = new Set(pods.all().flatMap(({ uid, variables }) => (variables ? [uid] : [])));
  const check = async (pod: StoredPod | undefined) => {
    if (pod?.variables === undefined || !unchecked.delete(pod.uid)) return;
    const { suspicion, node, origin } = pod.variables;
    if (suspicion === 'unreadable') return write(unreadableVariablesWarning(pod));
    const version = await kubeletVersionOf(node);
    if (version === undefined && pods.get(pod.uid)) unchecked.add(pod.uid);
    const problem = oldKubeletProblem(version, origin);
    if (problem !== undefined) write(oldKubeletWarning(pod, problem));
  };
  const running = new DisposableStack();
  running.use(
    pods.listen({
      changed(pod, previous) {
        const suspicion = pod.variables?.suspicion;
        if (suspicion && suspicion !== previous?.variables?.suspicion) unchecked.add(pod.uid);
        void check(pod);
      },
      removed: ({ uid }) => unchecked.delete(uid),
    }),
  );
  // The pods take turns, so that a new leader does not ask about all nodes at once.
  running.use(
    inBackground(async (signal) => {
      for (const uid of [...unchecked]) if (!signal.aborted) await check(pods.get(uid));
    }),
  );
  return running;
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
