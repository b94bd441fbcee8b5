import { CLUSTER } from '../../quick-start/namespace-roles.ts';
import { ACCESSOR } from '../../quick-start/vault.ts';
import { setupPolicies } from '../../src/cli/common/access/policies.ts';
import type { Generator } from './generators.ts';

const policies = setupPolicies(
  { cluster: { name: CLUSTER }, kv: 'secret', folder: 'apps', namespace: 'kubernetes-vault' },
  {
    accountsAccessor: ACCESSOR,
    podsAccessor: ACCESSOR,
    dataPrefix: 'secret/data',
    onMetadata: 'read',
  },
);

/** The policies of `setup` as files, because the quick start runs without node_modules. */
export const QUICK_START_POLICIES: readonly Generator[] = Object.entries(policies).map(
  ([name, text]) => ({
    files: `deploy/quick-start/policies/${name}.hcl`,
    rewrite: () =>
      `# Written by make generate, from src/cli/common/access/policies.ts.\n\n${text}\n`,
  }),
);
