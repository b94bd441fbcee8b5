/**
 * Raft limits a policy's size, and with any storage, so does `max_json_string_value_length` since Vault 1.20.3. A larger
 * policy only gets a warning, because both limits are settings of the server.
 */
import { type PolicyPlan, setupPolicies } from './policies.ts';

/** Raft's default `max_entry_size`, less some room for the entry's other fields and its encryption. */
const MAX_BYTES = 2 ** 20 - 1_024;

export function policySizeWarnings(plan: PolicyPlan, isTerraform: boolean): string[] {
  const policies = setupPolicies(plan, {
    // The accessors are only in policies that don't grow.
    accountsAccessor: '',
    podsAccessor: '',
    dataPrefix: `${plan.kv}/data`,
    onMetadata: 'read',
    mayHaveChildNamespaces: isTerraform,
  });
  // Vault stores a policy as JSON, where each quote and line break takes two bytes.
  return Object.entries(policies)
    .filter(([, text]) => Buffer.byteLength(JSON.stringify(text)) > MAX_BYTES)
    .map(
      ([name]) =>
        `the policy ${name} is too large for Vault, which takes 1 MiB by default. Grant fewer paths, or a whole folder with /* if its namespaces may use all of it`,
    );
}
