/** Variables that would lead kubectl, helm, vault or our programs to a developer's own servers. */
const OWN_SERVERS =
  /^(?:VAULT_|BAO_|HELM_KUBE|HELM_DRIVER|KUBERNETES_(?:SERVICE_|MASTER)|KUBECONFIG$)/;

/** The environment for programs that need the developer's other settings, such as those of npm. */
export function inheritedEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !OWN_SERVERS.test(name)),
  );
}
