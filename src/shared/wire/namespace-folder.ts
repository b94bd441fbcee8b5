/** The layout of the namespaces' folders in Vault, as `setup`, the controllers and the init container all write it. */

import { withoutFinalSlashes } from '../base/slashes.ts';
import { parseMountPath } from './vault-address.ts';

/** Stands for a namespace's name. It must be a whole part of the path, as in `teams/{namespace}/prod`. */
export const NAMESPACE_PLACEHOLDER = '{namespace}';

/** The folder in the examples of messages. A pod that knows its own folder shows that instead. */
export const EXAMPLE_FOLDER = 'secret/apps/NAMESPACE/';

export function hasPlaceholder(layout: string): boolean {
  return layout.split('/').includes(NAMESPACE_PLACEHOLDER);
}

/**
 * Reads a layout that begins with the mount of its engine, such as `secret/apps` or `secret/{namespace}`. Returns it
 * without slashes at its ends, or undefined if the placeholder is used twice, as the mount, or inside of a name.
 */
export function parseLayout(text: string): string | undefined {
  if (!hasPlaceholder(text)) return parseMountPath(text);
  const [before = '', after = '', ...more] = text.split(NAMESPACE_PLACEHOLDER);
  const parent = parseMountPath(before);
  const below = withoutFinalSlashes(after);
  const isValid = more.length === 0 && parseMountPath(`${parent}${below}`) !== undefined;
  return parent !== undefined && isValid ? `${parent}/${NAMESPACE_PLACEHOLDER}${below}` : undefined;
}

/**
 * Returns the folder of a namespace, without a slash at its end. A layout without the placeholder is the parent of all
 * those folders, so `secret/apps` gives `secret/apps/shop`.
 */
export function namespaceFolder(layout: string, namespace: string): string {
  return hasPlaceholder(layout)
    ? layout.replace(NAMESPACE_PLACEHOLDER, () => namespace)
    : `${layout}/${namespace}`;
}

/** Returns the part of a path at which the layout has the namespace's name, or undefined if the path is shorter. */
export function partForNamespace(layout: string, path: string): string | undefined {
  const parts = namespaceFolder(layout, NAMESPACE_PLACEHOLDER).split('/');
  return path.split('/')[parts.indexOf(NAMESPACE_PLACEHOLDER)];
}
