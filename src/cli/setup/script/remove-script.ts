/** The data of the script that `setup --remove` prints. Its code begins in script/remove.sh. */

import { clusterMark, SETUP_MARK } from '../../common/access/marks.ts';
import type { SetupPlan } from '../../common/access/plan.ts';
import { ENTITIES_PER_REQUEST } from '../../common/access/plan.ts';
import { setupRoles } from '../../common/access/roles.ts';
import { assemble, variables } from './assemble.ts';

export function removalScript(plan: SetupPlan): string {
  const logins = setupRoles(plan).filter(({ kind }) => kind === 'login');
  const data = variables({
    LOGIN_ROLES: logins.map(({ path }) => path).join(' '),
    // A cluster that is gone is known only by its name.
    MARK_PREFIX: plan.cluster.id === '' ? SETUP_MARK : clusterMark(plan.cluster),
    ENTITIES_PER_REQUEST: String(ENTITIES_PER_REQUEST),
  });
  return assemble(plan, {
    about: `# Removes the auth mounts, policies and entities of kubernetes-vault in the cluster ${plan.cluster.name}. It touches no secret.
# Uninstall the chart first. With --dry-run, this script only prints what it would remove.`,
    data: [data],
    code: ['remove', 'changes'],
  });
}
