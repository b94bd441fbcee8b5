/** Whether Vault gives the cluster's writer what it needs, and no more than that. The controllers can't try its login. */
import { elements, type Fields, text } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { VaultClient } from '../../../shared/vault/client/vault-client.ts';
import { isVaultError, type VaultError } from '../../../shared/vault/client/vault-error.ts';
import { setUpAgain } from '../../../shared/wire/setup-remedy.ts';
import { CLUSTER_WRITER } from '../../../shared/wire/vault-secret.ts';
import { AUDIENCES, WRITER_ROLE } from '../../common/access/plan.ts';
import { ANY_NAME, capabilitiesOn, example, permits } from '../../common/access/policy-matching.ts';
import type { Rule } from '../../common/access/policy-parser.ts';
import { closedRoles, rightsOnRoles } from '../../common/access/writer-policy.ts';
import { about, type Finding } from '../finding.ts';
import { describeRule } from './shared-policies.ts';
import {
  firstOf,
  type NamespaceRoleSettings,
  namesOf,
  readInVault,
  readPolicy,
} from './vault-settings.ts';

export const ofWriter = about('namespace-roles.writer');

/** @param namespace the controllers' */
export async function examineWriter(
  { vault, roles }: { readonly vault: VaultClient; readonly roles: NamespaceRoleSettings },
  namespace: string,
): Promise<Finding[]> {
  const [path, name] = [`auth/${roles.loginMount}/role/${WRITER_ROLE}`, namesOf(roles).writer];
  const [login, policy] = await Promise.all([readInVault(vault, path), readPolicy(vault, name)]);
  const unread = (what: string, error: VaultError): Finding[] => {
    if (error.kind === 'missing')
      return [ofWriter.failed(`Vault has no ${what}, which the writer needs`, setUpAgain(roles))];
    if (error.kind !== 'denied')
      return [
        ofWriter.failed(`cannot read the ${what}: ${error.detail}`, 'check that Vault is healthy'),
      ];
    const reason = `the token has no permission to read the ${what}. Unless you have created the writer's role yourself, add real-secrets: true to the access file`;
    return [ofWriter.skipped(reason)];
  };
  if (isVaultError(policy)) return unread(`policy ${name}`, policy);
  if (isVaultError(login)) return unread(`role ${path}`, login);

  const fault = loginFault(login, namespace, name);
  const findings = [
    ...(fault ? [ofWriter.failed(`${path} ${fault}`, setUpAgain(roles))] : []),
    ...checkRules(policy.rules, roles, namespace),
  ];
  const others = elements(login['token_policies']).filter(
    (one) => one !== name && one !== 'default',
  );
  if (others.length > 0) {
    const reason = `${path} also has the policy ${firstOf(others.map((one) => sanitize(String(one))))}, which may open more to the writer`;
    findings.push(ofWriter.warning(reason, `remove it, or move its rules to the end of ${name}`));
  }
  if (findings.length > 0) return findings;
  return [
    ofWriter.ok(`${path} admits only the writer, whose policy has the rules for namespaces' roles`),
  ];
}

function loginFault(login: Fields, namespace: string, policy: string): string | undefined {
  const subject = `system:serviceaccount:${namespace}:${CLUSTER_WRITER}`;
  if (login['bound_subject'] !== subject)
    return `admits ${sanitize(text(login['bound_subject']) || 'every service account')}, instead of only ${subject}`;
  if (!elements(login['bound_audiences']).includes(AUDIENCES.writer))
    return `doesn't accept the writer's audience, ${AUDIENCES.writer}`;
  return elements(login['token_policies']).includes(policy)
    ? undefined
    : `is missing the policy ${policy}`;
}

function checkRules(
  rules: readonly Rule[],
  roles: NamespaceRoleSettings,
  namespace: string,
): Finding[] {
  const policy = `the policy ${namesOf(roles).writer}`;
  const folder = `auth/${roles.mount}/role`;
  const creation = { path: `${folder}/+`, capabilities: ['create'] };
  const lacking = [...rightsOnRoles(roles.mount), creation].filter((one) => !permits(rules, one));
  const can = (capability: string, path: string) =>
    capabilitiesOn(rules, `${folder}/${path}`).includes(capability);
  const open = closedRoles({ namespace })
    .filter((pattern) => !pattern.includes('/'))
    .filter((pattern) => can('read', `${example(pattern)}/role-id`));
  const changesRoles = [ANY_NAME, `${ANY_NAME}/policies`].some((path) => can('update', path));
  const reasons = [
    lacking.length > 0 && `${policy} is missing ${firstOf(lacking.map(describeRule))}`,
    open.length > 0 && `${policy} lets the writer log in with these roles: ${firstOf(open)}`,
  ].filter((reason) => reason !== false);
  return [
    ...reasons.map((reason) => ofWriter.failed(reason, setUpAgain(roles))),
    ...(changesRoles
      ? [
          ofWriter.failed(
            `${policy} lets the writer change roles, and so give itself any policy`,
            `remove "update" from its rules for ${folder}/`,
          ),
        ]
      : []),
  ];
}
