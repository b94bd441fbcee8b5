/**
 * An Event's reader may have only the ClusterRole `edit` in one namespace, and that namespace's folder in Vault. So a
 * remedy that names anything else says whom to ask. test/messages.md shows which remedies do.
 */

export const WHOM_TO_ASK = 'If you lack the rights for a step, ask your platform team.';

/** What belongs to the platform team. These are mostly phrases, which no name of a pod or a secret contains. */
const PLATFORM = [
  // The installation. "The chart's values" are a writer's.
  /kubernetes-vault (?:doctor|status|setup|inject)\b|the chart(?!'s)|authorization\.rules/,
  /the controller\b|the controllers(?:'| run| the )|the same Vault|the injector runs/,
  /update (?:its|that container's) image|vault-approle to the pod template/,
  // The cluster.
  /(?:the|its) node(?! is busy)|the API server|the MTU|(?:a|that) webhook|(?:a|the|'s) quota|that obstacle|(?:another|different) namespace/,
  // Vault's configuration.
  /unseal it|check (?:Vault|firewalls|that DNS|that Vault (?:is running|can issue))|renew the CA|whether Vault|audit log|sys\/quotas|“auth\//,
  /(?:Vault|password) policy|(?:the|its|pod's) (?:App)?[Rr]ole\b|create it, or correct the annotation|secret's TTL/,
  /(?:enable|behind) the engine|the secrets engine|to KV version 2/,
];
/** A writer's release has a Role, which `edit` may not even read. */
const WRITER = /the chart's values|(?:upgrade|uninstall) the release|takeOver: |the entry /;

export const ASK_NAMESPACE_ADMIN = "To change the writer's release, ask an admin of the namespace.";

/** Returns a sentence, unless the app's team can follow the remedy alone, or the remedy names someone already. */
export function whomToAsk(remedy: string): string | undefined {
  if (/a Vault administrator|your platform team/.test(remedy)) return undefined;
  if (PLATFORM.some((pattern) => pattern.test(remedy))) return WHOM_TO_ASK;
  return WRITER.test(remedy) ? ASK_NAMESPACE_ADMIN : undefined;
}
