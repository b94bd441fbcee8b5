/** Measures policies and roles as Vault does. */
import { setupPolicies } from './policies.ts';
import type { PolicyPlan } from './policy-plan.ts';
import { setupRoles } from './roles.ts';

export const FEWER_RULES =
  'Grant fewer paths, or a whole folder with /* if its namespaces may use all of it';
export const FEWER_NAMES = 'Shorten "namespaces" with patterns such as team-*';

/** Raft's default `max_entry_size`, less some room for the entry's other fields and its encryption. */
const DEFAULT_MAX_BYTES = 2 ** 20 - 1_024;
/** OpenBao's default `max_request_json_strings`. */
const DEFAULT_MAX_STRINGS = 1_000;

/** Vault stores a policy as JSON, where each quote and line break takes two bytes. */
export function jsonBytes(value: unknown): number {
  return Buffer.byteLength(JSON.stringify(value));
}

/** The keys count too. */
export function jsonStrings(value: unknown): number {
  if (typeof value === 'string') return 1;
  if (typeof value !== 'object' || value === null) return 0;
  const parts: unknown[] = Array.isArray(value) ? value : Object.entries(value).flat();
  return parts.reduce((sum: number, part) => sum + jsonStrings(part), 0);
}

/** `setup` has no token with which to try Vault's limits, so for a Terraform file it compares with their defaults. */
export function terraformSizeWarnings(plan: PolicyPlan): string[] {
  const policies = setupPolicies(plan, {
    // The accessors are only in policies that don't grow.
    accountsAccessor: '',
    podsAccessor: '',
    dataPrefix: `${plan.kv}/data`,
    onMetadata: 'read',
    mayHaveChildNamespaces: true,
  });
  const ofPolicies = Object.entries(policies)
    .filter(([, text]) => jsonBytes(text) > DEFAULT_MAX_BYTES)
    .map(
      ([name]) =>
        `the policy ${name} is too large for Vault, which takes 1 MiB by default. ${FEWER_RULES}`,
    );
  const ofRoles = setupRoles(plan)
    .filter(({ settings }) => jsonStrings(settings) > DEFAULT_MAX_STRINGS)
    .map(
      ({ path }) =>
        `${path} is too large for OpenBao, which takes 1,000 strings in a request by default (max_request_json_strings). ${FEWER_NAMES}`,
    );
  return [...ofPolicies, ...ofRoles];
}
