import { eventually } from './eventually.ts';
import { kubectl } from './kubectl.ts';

/** The API server admits pods by a cached copy of the policies, which lags behind what `kubectl get` shows. */
export async function untilPolicyIsInEffect(expected: boolean): Promise<void> {
  const pod = [
    'probe',
    '--image=probe',
    '--annotations=pod.boostport.com/vault-env=A = secret/a#a',
  ];
  const admitted = () => kubectl('run', ...pod, '--dry-run=server', '--output=json');
  await eventually(
    `the policy is ${expected ? 'in' : 'out of'} effect`,
    async () => (await admitted()).includes('initContainers') === expected,
  );
}
