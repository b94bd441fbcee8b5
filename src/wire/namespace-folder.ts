/** The layout of the namespaces' folders in Vault, as `setup`, the controllers and the init container all write it. */

/** Stands for a namespace's name. It must be a whole part of the path, as in `teams/{namespace}/prod`. */
export const NAMESPACE_PLACEHOLDER = '{namespace}';

export function hasPlaceholder(layout: string): boolean {
  return layout.split('/').includes(NAMESPACE_PLACEHOLDER);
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
