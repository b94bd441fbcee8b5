/** A group must not reach into another group, a namespace's folder, or the namespaces that run the cluster. */
import type { Flaw } from '../../../../shared/config/problem.ts';
import { type Group, groupOf } from '../../../../shared/wire/access.ts';
import { prefixCovers } from '../../../../shared/wire/grant.ts';
import {
  NAMESPACE_PLACEHOLDER,
  namespaceFolder,
  partForNamespace,
} from '../../../../shared/wire/namespace-folder.ts';
import { FORMS } from './names.ts';
import type { Contradiction, SetupOptions } from './options.ts';

export function* groupProblems(
  options: SetupOptions,
  group: Group,
  index: number,
): Iterable<Contradiction> {
  const earlier = options.groups?.slice(0, index) ?? [];
  if (earlier.some(({ name }) => name === group.name)) {
    const message = `"${group.name}" is also the name of an earlier group`;
    yield { path: ['groups', index, 'name'], message, remedy: 'rename or merge the groups' };
  }
  for (const [at, pattern] of group.namespaces.entries()) {
    const flaw = patternFlaw(options, pattern, earlier);
    if (flaw) yield { path: ['groups', index, 'namespaces', at], ...flaw };
  }
  const flaw = mountFlaw(options, group) ?? folderFlaw(options, group, earlier);
  if (flaw) yield { path: ['groups', index, 'folder'], ...flaw };
}

function patternFlaw(
  { namespace }: SetupOptions,
  pattern: string,
  earlier: readonly Group[],
): Flaw | undefined {
  const reserved = ['kube-system', namespace].find((name) => prefixCovers(pattern, name));
  if (reserved !== undefined) {
    return {
      message: `"${pattern}" matches ${reserved === namespace ? "the controllers' namespace, " : ''}${reserved}, which must not be in a group`,
      remedy: "write a longer beginning, such as 'pr-*'",
    };
  }
  const meets = (other: string) => prefixCovers(pattern, other) || prefixCovers(other, pattern);
  const other = earlier.find(({ namespaces }) => namespaces.some(meets));
  return (
    other && {
      message: `"${pattern}" overlaps "${other.namespaces.find(meets)}" of the group ${other.name}`,
      remedy: 'change one of them, so that each namespace is in at most one group',
    }
  );
}

/** Unlike a grant's paths, the folder is inside the engine, and it is easy to write both alike. */
function mountFlaw({ kv }: SetupOptions, { folder }: Group): Flaw | undefined {
  if (!folder.startsWith(`${kv}/`)) return undefined;
  return {
    message: `begins with the mount ${kv}/, so it would mean ${kv}/${folder}/`,
    remedy: `write \`folder: ${folder.slice(kv.length + 1)}\``,
  };
}

function folderFlaw(
  options: SetupOptions,
  { folder }: Group,
  earlier: readonly Group[],
): Flaw | undefined {
  const remedy =
    'choose a folder that only this group uses, and list any shared secrets under `read`';
  const other = earlier.find((one) => contains(one.folder, folder) || contains(folder, one.folder));
  if (other !== undefined) {
    return { message: `overlaps ${other.folder}, the folder of the group ${other.name}`, remedy };
  }
  const owner = ownerOfFolder(options, folder);
  if (owner === undefined) return undefined;
  const theirs = namespaceFolder(options.folder, owner);
  const whose = owner === NAMESPACE_PLACEHOLDER ? 'each namespace' : `a namespace named ${owner}`;
  return { message: `overlaps ${theirs}, the folder of ${whose}`, remedy };
}

/** The namespace whose folder is inside or around `folder`. The placeholder stands for all of them. */
function ownerOfFolder(options: SetupOptions, folder: string): string | undefined {
  const { namespaces = ['*'], groups = [] } = options;
  const owner = partForNamespace(options.folder, folder) ?? NAMESPACE_PLACEHOLDER;
  const theirs = namespaceFolder(options.folder, owner);
  if (!contains(folder, theirs) && !contains(theirs, folder)) return undefined;
  if (owner === NAMESPACE_PLACEHOLDER) return owner;
  const isListed = FORMS.label.test(owner) && namespaces.some((one) => prefixCovers(one, owner));
  return isListed && groupOf(groups, owner) === undefined ? owner : undefined;
}

function contains(outer: string, inner: string): boolean {
  return `${inner}/`.startsWith(`${outer}/`);
}
