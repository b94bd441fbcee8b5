import { join } from 'node:path';
import type { Choice } from './command-line.ts';
import { command, get, type Kubectl, output } from './kubectl.ts';
import type { Step } from './steps.ts';
import { apply, rollout } from './workloads.ts';

export const ANNOTATED_APP = 'annotated-app';

const KINDS = ['mutating', 'validating'].flatMap((kind) => [
  `${kind}admissionpolicies`,
  `${kind}admissionpolicybindings`,
]);
const THE_POLICY = `${KINDS.join(',')} -l kubernetes-vault-quick-start`;

/** On older clusters, the quick start has only the app with an init container of its own. */
async function whySkip(kubectl: Kubectl): Promise<string | undefined> {
  const served = await output(kubectl, 'get --raw /apis/admissionregistration.k8s.io/v1');
  return served.includes('mutatingadmissionpolicies') ? undefined : 'it needs Kubernetes 1.36';
}

/** This comes well before the app, because API servers take a second or two to load a policy. */
export function installPolicy(choice: Choice): Step {
  return {
    title: 'Install the admission policy (Kubernetes 1.36 or later)',
    why: 'it adds the init container to annotated pods',
    whySkip,
    run: apply(choice, join('deploy', 'quick-start', 'injection')),
  };
}

export function* annotatedApp(choice: Choice): Iterable<Step> {
  yield {
    title: 'Start an app with two annotations (Kubernetes 1.36 or later)',
    why: 'they ask for a secret in a variable',
    whySkip,
    run: apply(choice, join('deploy', 'quick-start', ANNOTATED_APP)),
  };
  const why = 'it starts once it has its variable';
  yield { ...rollout(ANNOTATED_APP, 'Wait for that app', why, 'sample-app'), whySkip };
}

export const REMOVE_POLICY: Step = {
  title: 'Remove the admission policy',
  why: 'it is outside of the namespaces',
  whySkip,
  isDone: async (kubectl) => (await get(kubectl, THE_POLICY)).length === 0,
  run: [command(`delete ${THE_POLICY}`)],
};
