import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inject, policyWith } from '../../../support/inject/inject.ts';
import { agentPod, ENV, ourPod, withApp, workload } from '../../../support/inject/pods.ts';
import { DB, keyRef, mounting } from '../../../support/inject/references.ts';

const policy = policyWith({
  roleIds: [{ approle: 'web', namespaces: '^shop$', roleId: 'id' }],
  fromVault: 'secret/apps/{namespace}',
  rollouts: true,
});
const FILES = { secrets: 'password = secret/shop/db#password' };

const CASES = [
  {
    first: 35,
    pod: ourPod({ env: ENV }),
    says: /vault-env .* vault-secrets/,
    instead: ourPod(FILES),
  },
  {
    first: 35,
    pod: ourPod({}, withApp({ env: [keyRef('PASSWORD', 'password')] })),
    says: /a secretKeyRef .* as a volume/,
    instead: ourPod({}, mounting({ secret: { secretName: DB } })),
  },
  {
    first: 33,
    pod: ourPod({ ...FILES, 'on-change': 'rollout' }),
    says: /rollout .* vault-on-change: restart/,
    instead: ourPod({ ...FILES, 'on-change': 'restart' }),
  },
  {
    first: 29,
    pod: ourPod(FILES),
    says: /the sidecar .* vault-renew: "false"/,
    instead: ourPod({ ...FILES, renew: 'false' }),
  },
  {
    first: 29,
    pod: agentPod(),
    says: /the sidecar .* agent-pre-populate-only/,
    instead: agentPod({ 'agent-pre-populate-only': 'true' }),
  },
];

for (const { first, pod, says, instead } of CASES) {
  test(`before 1.${first}, inject says ${says}, and that advice works`, async () => {
    const old = `v1.${first - 1}.9-eks-1`;
    const run = (one: object, kubeVersion: string) =>
      inject(policy, workload('Deployment', one), { kubeVersion, agentAnnotations: true });
    const refused = await run(pod, old);
    assert.deepEqual([refused.code, refused.stdout], [2, '']);
    assert.match(refused.stderr, says);
    assert.ok(refused.stderr.includes(`needs Kubernetes 1.${first}, and the cluster has ${old}:`));
    for (const accepted of [await run(pod, `1.${first}`), await run(instead, old)]) {
      assert.deepEqual([accepted.code, accepted.stderr], [0, '']);
      assert.match(accepted.stdout, /kubernetes-vault-init/);
    }
  });
}
