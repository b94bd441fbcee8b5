/** Compares a path with a namespace's folder, without asking Vault where the engine's mount ends. */
import { withoutDataSegment } from '../../../pod/secrets/read/denial.ts';
import { NAMESPACE_PLACEHOLDER } from '../../../shared/wire/namespace-folder.ts';

export interface OwnFolder {
  /** The namespace's folder in Vault. */
  readonly folder: string;
  /** The layout of all namespaces' folders. */
  readonly layout: string;
}

export function isInFolder(path: string, { folder, layout }: OwnFolder): boolean {
  return [path, asInGrant(path, layout)].some((one) => one.startsWith(`${folder}/`));
}

/** Removes the `data/` of KV version 2. Further down in the layout's engine, `data` is the name of a folder. */
export function asInGrant(path: string, layout: string): string {
  const mount = longestMount(layout);
  const isShort = path.startsWith(`${mount}/`) && !path.startsWith(`${mount}/data/`);
  return isShort ? path : withoutDataSegment(path);
}

/** A mount can have several parts, but `setup` puts a folder or the placeholder after it. */
function longestMount(layout: string): string {
  const [parent = ''] = layout.split(NAMESPACE_PLACEHOLDER);
  return parent.replace(/\/[^/]*$/, '');
}
