/** The rollouts' Events, and the commands in them. */
import { messageFor } from '../../test/support/messages.ts';
import { quoting } from '../../test/support/quoting.ts';

export const UNDO = /kubectl rollout undo \S+ -n \S+ --to-revision=\$\(.*?\)/;
export const RESTART = /kubectl rollout restart \S+ -n [\w-]+(?: --field-manager=[\w-]+)?/;
export const RESUME = /kubectl rollout resume \S+ -n [\w-]+/;
export const DELETE_POD = /kubectl delete pod \S+ -n [\w-]+/;
export const CHECK = quoting(
  'src/controller/workloads/report/vault-commands.ts',
  /(vault kv metadata get \S+) /,
  'still shows current_version',
  / (\d+)/,
);
export const ROLLBACK = /vault kv rollback -version=\d+ [\w/-]+/;

export const HELD_BACK = messageFor(
  'VaultRolloutBlocked',
  'held-back, kept',
  /^VaultRolloutBlocked /,
);
export const FAILING_RELEASE = messageFor(
  'VaultRolloutBlocked',
  'failing-release',
  /^VaultRolloutBlocked /,
  /version 2\b/,
);
export const stuckOn = (version: number) =>
  messageFor(
    'VaultRolloutStuck',
    'pod-unready, new secret',
    /^VaultRolloutStuck /,
    new RegExp(`version ${version}\\b`),
  );
