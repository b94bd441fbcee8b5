/** A cluster can have thousands of namespaces, so the number of their time series needs a limit. */
const MAX_NAMED_NAMESPACES = 50;
/** The same goes for workloads, whose names the tenants choose. */
export const MAX_NAMED_WORKLOADS = 50;

/**
 * Returns a function that gives the label `app_namespace` during one scrape. It is empty for the namespaces that come
 * after the limit. The label is not called `namespace`, because Prometheus sets that to the controllers' own.
 */
export function namespaceLabeler(): (namespace: string) => string {
  const named = new Set<string>();
  return (namespace) => {
    if (named.size < MAX_NAMED_NAMESPACES) named.add(namespace);
    return named.has(namespace) ? namespace : '';
  };
}
