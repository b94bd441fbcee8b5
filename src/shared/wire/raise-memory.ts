/** The advice for a pod whose secrets don't fit into the memory of our container. */
export const RAISE_MEMORY_LIMIT =
  "raise the annotation pod.boostport.com/vault-limits-memory (or agent-limits-mem with the Injector's annotations, or the container's own limit if you declare it), and replace the pod (docs/reference/sizing.md#large-secrets)";
