/** The data sources with which the Terraform file stops before it changes a Vault that it does not fit. None reads a secret. */
import { clusterMark } from '../../common/access/marks.ts';
import { namesInVault, type SetupPlan } from '../../common/access/plan.ts';
import { splitKvPath } from '../../common/access/policies.ts';
import { terraformName } from './names.ts';
import { block, Expression, quoted } from './syntax.ts';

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
  conditions: readonly Condition[],
): Check {
  const blocks = conditions.map(({ holds, otherwise }) =>
    block('postcondition', { condition: new Expression(holds), error_message: otherwise }),
  );
  return {
    address: `data.${type}.${name}`,
    text: block(`data "${type}" "${name}"`, settings, block('lifecycle', ...blocks)),
  };
}

/**
 * Reads settings from Vault. Despite its name, `vault_generic_secret` reads any path. It fails if the path is missing.
 * @param onlyIf code that tells whether to read at all
 */
export function checkPath(
  name: string,
  path: string,
  conditions: readonly Condition[],
  onlyIf?: string,
): Check {
  const count = onlyIf && new Expression(`${onlyIf} ? 1 : 0`);
  const settings = { count, path, with_lease_start_time: false };
  return check('vault_generic_secret', name, settings, conditions);
}

/** Like `DATA`, for use in another block. */
export function dataOf({ address }: Pick<Check, 'address'>): string {
  return `jsondecode(nonsensitive(${address}.data_json))`;
}

/** The description of an auth mount in the data of sys/auth, as code. It is empty if the mount is missing. */
export function descriptionIn(data: string, mount: string): string {
  return `try(${data}[${quoted(`${mount}/`)}].description, "")`;
}

export function vaultChecks(plan: SetupPlan): Check[] {
  const mounts = sameCluster(plan);
  return [
    ...(plan.vault.namespace ? [providerNamespace(plan, plan.vault.namespace)] : []),
    checkPath(terraformName(plan, 'engines'), 'sys/mounts', [
      ...Object.entries({ [plan.kv]: 2, ...plan.engines }).map(kvEngine),
      ...otherEngines(plan),
    ]),
    mounts,
    ...(plan.namespaces ? [unlistedRoles(plan, plan.namespaces, mounts)] : []),
  ];
}

/** A resource's own `namespace` is relative to the provider's, which this file does not know. */
function providerNamespace(plan: SetupPlan, namespace: string): Check {
  return check('vault_namespace', terraformName(plan, 'namespace'), {}, [
    {
      holds: `trim(self.id, "/") == trim(${quoted(namespace)}, "/")`,
      otherwise: `This file is for the Vault namespace ${namespace}. Set it as the provider's namespace, or in VAULT_NAMESPACE.`,
    },
  ]);
}

function isKv(engine: string): string {
  return `contains(["kv", "generic"], ${engine}.type)`;
}

function kvEngine([mount, version]: [string, number]): Condition {
  const engine = `${DATA}[${quoted(`${mount}/`)}]`;
  return {
    holds: `try(${isKv(engine)}, false) && ${version === 2 ? '' : '!'}try(${engine}.options.version == "2", false)`,
    otherwise: `${mount}/ is not a KV engine of version ${version}. Create the engine first, or correct "kv" and "engines" in the file of setup and print this file again.`,
  };
}

/** `setup` has no token, so it takes every path outside of the KV engines that it knows for one of another kind of engine. */
function otherEngines(plan: SetupPlan): Condition[] {
  const paths = (plan.grants ?? []).flatMap(({ read, write }) => [...read, ...write]);
  return [...new Set(paths)]
    .filter((path) => splitKvPath(plan, path) === undefined)
    .map((path) => ({
      holds: `anytrue([for mount, engine in ${DATA} : startswith(${quoted(`${path}/`)}, mount) && !${isKv('engine')}])`,
      otherwise: `A grant names ${path}, where Vault has either no engine or a KV engine. Create the engine first. A KV engine belongs under "engines" in the file of setup, and its paths under "read".`,
    }));
}

/** The description names the cluster and the layout, so the checks of both pass once it is gone. */
function skipCommand({ cluster }: SetupPlan): string {
  return `vault auth tune -description=moving ${namesInVault(cluster.name).pods}`;
}

/** A file that was printed with the wrong kubeconfig would replace the keys, and a plan hides those as sensitive. */
export function sameCluster(plan: SetupPlan): Check {
  const { pods } = namesInVault(plan.cluster.name);
  const begins = (text: string) => `startswith(${descriptionIn(DATA, pods)}, ${quoted(text)})`;
  return checkPath(terraformName(plan, 'mounts'), 'sys/auth', [
    {
      holds: `${begins(clusterMark(plan.cluster))} || !${begins('kubernetes-vault setup: ')}`,
      otherwise: `auth/${pods} belongs to another cluster. Check the kubeconfig with which this file was printed, or choose another name with --cluster. If the cluster was rebuilt, run: ${skipCommand(plan)}`,
    },
  ]);
}

/**
 * The list of namespaces guards only new logins. After a change of the layout, a token that exists already would read
 * the new folder of its role at once. The provider fails on an empty list, so the roles are listed only at such a change.
 * A module with `depends_on` learns of the change only during the apply, which is too late for `count`. So a module
 * always lists something: without a change, the policies, whose list is never empty.
 */
function unlistedRoles(plan: SetupPlan, namespaces: readonly string[], mounts: Check): Check {
  const { pods } = namesInVault(plan.cluster.name);
  const contains = (text: string) =>
    `strcontains(${descriptionIn(dataOf(mounts), pods)}, ${quoted(text)})`;
  const changes = `${contains(', folder ')} && !${contains(`, folder ${plan.kv}/${plan.folder}, `)}`;
  const roles = quoted(`auth/${pods}/role`);
  const listed = namespaces.map((namespace) => namespace.replaceAll('*', '[^.]*'));
  const pattern = quoted(`^(${listed.join('|')})([.]|$)`);
  const unlisted = `[for role in nonsensitive(self.names) : role if !can(regex(${pattern}, role))]`;
  const advice = `These roles in auth/${pods} belong to no listed namespace, and their tokens would read folders of the new layout: %s. List their namespaces, or end their tokens and delete the roles (docs/how-to/remove-role.md).`;
  const { address, text } = check(
    'vault_kv_secrets_list',
    terraformName(plan, 'roles'),
    {
      count: new Expression(`path.module != path.root ? 1 : (${changes} ? 1 : 0)`),
      path: new Expression(`${changes} ? ${roles} : "sys/policies/acl"`),
    },
    [
      {
        holds: `self.path != ${roles} || length(${unlisted}) == 0`,
        otherwise: new Expression(`format(${quoted(advice)}, join(", ", ${unlisted}))`),
      },
    ],
  );
  const comment = `# When the layout changes, this lists the roles. It fails with "no secrets found" if there is none.
# To skip the check then: ${skipCommand(plan)}`;
  return { address, text: `${comment}\n${text}` };
}
