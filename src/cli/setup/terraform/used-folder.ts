/**
 * The part of the Terraform file that keeps a new folder closed if it already has secrets, unless `namespaces` says who
 * may read them. Otherwise, whoever creates a namespace with the name of a subfolder would get its secrets.
 */
import type { SetupPlan } from '../../common/access/plan.ts';
import { type Check, checkPath, isNewFolder, listPath } from './checks.ts';
import { terraformName } from './names.ts';
import { Expression, quoted } from './syntax.ts';

const REMEDY =
  "In the access file, list the namespaces that may read their folders, as in namespaces: [shop, billing], or allow all with namespaces: ['*']. Then print this file again.";

/** @param listPrefix how the paths for listing the engine `kv` begin */
export function usedFolderChecks(plan: SetupPlan, listPrefix: string): Check[] {
  return plan.namespaces ? [] : [notInChildModule(plan), ...lists(plan, listPrefix)];
}

/** A module with `depends_on` learns that the folder is new only during the apply, which is too late for `count`. */
function notInChildModule(plan: SetupPlan): Check {
  return checkPath(terraformName(plan, 'module'), 'sys/auth', [
    {
      holds: `path.module == path.root || !${isNewFolder(plan)}`,
      otherwise: `In a child module, Terraform cannot tell whether ${plan.kv}/${plan.folder} already has secrets. ${REMEDY}`,
    },
  ]);
}

/**
 * The provider fails on an empty list, and a configuration cannot catch that. So the lists descend from the top of the
 * engine, and enter a folder only if its parent shows it. Only an engine without any secret still fails.
 */
function lists(plan: SetupPlan, listPrefix: string): Check[] {
  const parts = plan.folder.split('/');
  const checks: Check[] = [];
  let onlyIf = `path.module != path.root ? false : ${isNewFolder(plan)}`;
  for (const [depth, child] of [...parts, undefined].entries()) {
    const list = listPath(
      terraformName(plan, `folder_${depth}`),
      {
        count: new Expression(`(${onlyIf}) ? 1 : 0`),
        path: [listPrefix, ...parts.slice(0, depth)].join('/'),
      },
      child === undefined ? [hasNoSubfolders(plan)] : [],
      "If the engine is empty or your token can't list it, add namespaces: [shop, billing] or namespaces: ['*'] to the access file.",
    );
    checks.push(list);
    onlyIf = `anytrue([for list in ${list.address} : contains(nonsensitive(list.names), ${quoted(`${child}/`)})])`;
  }
  return checks;
}

function hasNoSubfolders({ kv, folder }: SetupPlan) {
  const subfolders = '[for name in nonsensitive(self.names) : name if endswith(name, "/")]';
  const message = `%s already has secrets in these subfolders: %s. Anyone who creates a namespace with such a name could read them. ${REMEDY}`;
  return {
    holds: `length(${subfolders}) == 0`,
    otherwise: new Expression(
      `format(${quoted(message)}, ${quoted(`${kv}/${folder}`)}, join(", ", ${subfolders}))`,
    ),
  };
}
