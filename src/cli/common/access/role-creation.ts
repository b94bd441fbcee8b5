/** The limits on parameters that let the controllers create roles of one shape only. */
import {
  NAMESPACE_ROLE_LIMITS,
  namespaceRoleParameters,
} from '../../../controller/delivery/namespace-roles.ts';

/**
 * Returns the two forms of each parameter's only value. Most servers compare what was sent, such as `"24h"`. OpenBao 2.7.4
 * parses it first, and compares `86400`.
 * @param policy the one that the new roles get
 */
export function allowedValues(policy: string): Map<string, readonly unknown[]> {
  const parsed: Record<string, unknown> = { token_policies: [policy], ...NAMESPACE_ROLE_LIMITS };
  const sent = Object.entries(namespaceRoleParameters(policy));
  return new Map(sent.map(([name, text]) => [name, [text, parsed[name]]]));
}

/** The values of a rule's `required_parameters`, `allowed_parameters` and `denied_parameters`, in HCL. */
export function creationLimits(policy: string) {
  const values = [...allowedValues(policy)];
  const list = (items: readonly unknown[]) =>
    `[${items.map((item) => JSON.stringify(item)).join(', ')}]`;
  return {
    required: list(values.map(([name]) => name)),
    allowed: `{ ${values.map(([name, forms]) => `${name} = ${list(forms)}`).join(', ')} }`,
    // Vault 1.21 and later take an empty value for a list with nothing forbidden in it.
    denied: `{ ${values.map(([name]) => `${name} = ["", []]`).join(', ')} }`,
  };
}

/** @param policy the one that the new roles get */
export function creationRule(path: string, capabilities: string, policy: string): string {
  const { required, allowed, denied } = creationLimits(policy);
  return `path "${path}" {
  capabilities        = [${capabilities}]
  required_parameters = ${required}
  allowed_parameters  = ${allowed}
  denied_parameters   = ${denied}
}`;
}

/** Returns a generated rule as versions before 3.0.0 stored it, with only the first form of each value. */
export function withoutParsedValues(rule: string): string {
  return rule.replace(/, (?:\d+|\["[^"]+"\])\]/g, ']');
}
