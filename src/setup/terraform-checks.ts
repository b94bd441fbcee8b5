/** The data sources with which the Terraform file stops before it changes a Vault that it does not fit. None reads a secret. */
import { hasPlaceholder } from '../wire/namespace-folder.ts';
import { namesInVault, type SetupPlan } from './plan.ts';
import { terraformName } from './terraform-names.ts';
import { block, Expression, quoted } from './terraform-syntax.ts';

export interface Check {
  readonly address: string;
  readonly text: string;
}

interface Condition {
  /** Code, in which `self` is the data source. */
  readonly holds: string;
  readonly otherwise: string | Expression;
}

/** The data of what `checkPath` has read, as code. */
export const DATA = 'jsondecode(self.data_json)';

function check(
  type: string,
  name: string,
  settings: Record<string, unknown>,
  { holds, otherwise }: Condition,
): Check {
  const condition = block('postcondition', {
    condition: new Expression(holds),
    error_message: otherwise,
  });
  const parts = Object.keys(settings).length > 0 ? [settings] : [];
  return {
    address: `data.${type}.${name}`,
    text: block(`data "${type}" "${name}"`, ...parts, block('lifecycle', condition)),
  };
}

/** Reads settings from Vault. Despite its name, `vault_generic_secret` reads any path. */
export function checkPath(name: string, path: string, condition: Condition): Check {
  return check('vault_generic_secret', name, { path, with_lease_start_time: false }, condition);
}

/** The versions of all KV engines that the policies name, by their mounts. */
export function engineVersions({ kv, engines }: SetupPlan): Record<string, 1 | 2> {
  return { [kv]: 2, ...engines };
}

export function vaultChecks(plan: SetupPlan): Check[] {
  return [
    ...(plan.vault.namespace ? [providerNamespace(plan, plan.vault.namespace)] : []),
    ...Object.entries(engineVersions(plan)).map(([mount, version]) => engine(plan, mount, version)),
    ...(hasPlaceholder(plan.folder) ? [unlistedRoles(plan)] : []),
  ];
}

/** A resource's own `namespace` is relative to the provider's, which this file does not know. */
function providerNamespace(plan: SetupPlan, namespace: string): Check {
  return check(
    'vault_namespace',
    terraformName(plan, 'namespace'),
    {},
    {
      holds: `trim(self.id, "/") == trim(${quoted(namespace)}, "/")`,
      otherwise: `This file is for the Vault namespace ${namespace}. Set it as the provider's namespace, or in VAULT_NAMESPACE.`,
    },
  );
}

function engine(plan: SetupPlan, mount: string, version: 1 | 2): Check {
  // The mounts a/b and a_b must not get the same name.
  const name = mount.replaceAll(
    /[^a-z0-9-]/gi,
    (character) => `_${character.charCodeAt(0).toString(16)}`,
  );
  return checkPath(terraformName(plan, `engine_${name}`), `sys/mounts/${mount}`, {
    holds: `${DATA}.type == "kv" && try(${DATA}.options.version, "1") ${version === 2 ? '==' : '!='} "2"`,
    otherwise: `${mount}/ is not a KV engine of version ${version}. Give its version under "engines" in setup's file (-f), and print this file again.`,
  });
}

/**
 * The list of namespaces guards only new logins. After a change of the layout, a token that exists already would read
 * the new folder of its role at once. The provider fails on an empty list, so the roles are listed only at such a change.
 */
function unlistedRoles(plan: SetupPlan): Check {
  const { pods } = namesInVault(plan.cluster.name);
  const name = terraformName(plan, 'layout');
  const exists = `contains(data.vault_auth_backends.${name}.paths, ${quoted(pods)})`;
  const descriptions = `data.vault_auth_backend.${name}[*].description`;
  const isOther = `strcontains(text, ", folder ") && !strcontains(text, ${quoted(`, folder ${plan.kv}/${plan.folder}, `)})`;
  const listed = (plan.namespaces ?? ['*']).map((namespace) => namespace.replaceAll('*', '[^.]*'));
  const pattern = quoted(`^(${listed.join('|')})([.]|$)`);
  const unlisted = `[for role in nonsensitive(self.names) : role if !can(regex(${pattern}, role))]`;
  const advice = `These roles in auth/${pods} belong to no listed namespace, and their tokens would read folders of the new layout: %s. List their namespaces, or end their tokens and delete the roles (docs/guide/terraform.md).`;
  const roles = check(
    'vault_kv_secrets_list',
    name,
    {
      count: new Expression(`length([for text in ${descriptions} : text if ${isOther}])`),
      path: `auth/${pods}/role`,
    },
    {
      holds: `length(${unlisted}) == 0`,
      otherwise: new Expression(`format(${quoted(advice)}, join(", ", ${unlisted}))`),
    },
  );
  const parts = [
    block(`data "vault_auth_backends" "${name}"`, { type: 'approle' }),
    block(`data "vault_auth_backend" "${name}"`, {
      count: new Expression(`${exists} ? 1 : 0`),
      path: pods,
    }),
    `# When the layout changes, this lists the roles. "No secrets found" means that there is none, so it is safe to go on.
# To skip the check then: vault auth tune -description=moving ${pods}\n${roles.text}`,
  ];
  return { address: roles.address, text: parts.join('\n\n') };
}
