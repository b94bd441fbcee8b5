/** Terraform overwrites a policy that exists, and `prod-writer` is a likely name for one that people already have. */
import { POLICY_MARKER, WRITER_MARK } from '../../common/access/marks.ts';
import { namesInVault, type SetupPlan } from '../../common/access/plan.ts';
import { type Check, check, DATA } from './checks.ts';
import { terraformName } from './names.ts';
import { Expression, quoted } from './syntax.ts';

/** @param imports whether the file takes over what apply has created, which may include a writer that this file lacks */
export function writerChecks(plan: SetupPlan, imports = false): Check[] {
  if (!plan.realSecrets && !imports) return [];
  const { writer } = namesInVault(plan.cluster.name);
  const name = terraformName(plan, 'policies_for_writer');
  const list = check('vault_kv_secrets_list', name, { path: 'sys/policies/acl' }, []);
  const exists = `contains(nonsensitive(${list.address}.names), ${quoted(writer)})`;
  // Reading a missing policy fails, and a child module can't decide `count` in time. So another path stands in for it.
  const path = new Expression(`${exists} ? ${quoted(`sys/policies/acl/${writer}`)} : "sys/auth"`);
  const text = `try(${DATA}.policy, "")`;
  const isOurs = `strcontains(${text}, ${quoted(WRITER_MARK)})`;
  const conditions = plan.realSecrets
    ? [
        {
          holds: `${text} == "" || ${isOurs} || strcontains(${text}, ${quoted(POLICY_MARKER)})`,
          otherwise: `Vault already has a policy ${writer}, and real-secrets needs that name for the cluster's writer. Rename that policy, also in the roles and groups that have it.`,
        },
        {
          holds: `trimspace(try(split(${quoted(POLICY_MARKER)}, ${text})[1], "")) == ""`,
          otherwise: `The policy ${writer} has lines below setup's last one, and Terraform would remove them. Delete them first.`,
        },
      ]
    : [
        {
          holds: `!${isOurs}`,
          otherwise: `Vault has the policy ${writer} of the cluster's writer, and this file doesn't. Add real-secrets: true to the access file, or run kubernetes-vault apply to remove the writer.`,
        },
      ];
  const settings = { path, with_lease_start_time: false };
  const policy = terraformName(plan, 'writer_policy');
  return [list, check('vault_generic_secret', policy, settings, conditions)];
}
