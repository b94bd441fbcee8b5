/** The chart values that the access file decides. The user's own values take precedence in Helm, and must not hide them. */
import { isDeepStrictEqual } from 'node:util';
import { elements, type Fields } from '../../../shared/base/json.ts';
import { accessIn } from '../access/plan.ts';
import { setupValues } from '../access/values.ts';
import { Refusal } from './refusal.ts';
import type { Situation } from './situation.ts';
import { FILE_NAMES, lastValues, valueAt } from './values-files.ts';
import { hasWriterInVault } from './writer.ts';

interface DecidedValue {
  readonly key: string;
  /** What the user changes instead. */
  readonly source: string;
  /**
   * - `always`: the access file decides the value even by saying nothing.
   * - `if-given`: the user's own values may set it while the access file doesn't.
   * - `at-least`: the user's own values may add to the list.
   */
  readonly rule: 'always' | 'if-given' | 'at-least';
  /** The key that overrides this value only for the pods. */
  readonly forPods?: string;
  /** The chart's default, for a value that the generated values can leave out. Otherwise, an empty list. */
  readonly unset?: unknown;
}

// biome-ignore format: one row for each value
export const DECIDED_VALUES: readonly DecidedValue[] = [
  { key: 'global.imageRegistry', source: 'registry', rule: 'if-given' },
  { key: 'vault.addr', source: 'pod-vault-addr', rule: 'always', forPods: 'injection.env.VAULT_ADDR' },
  { key: 'vault.ca.pem', source: 'pod-vault-cacert', rule: 'if-given', forPods: 'injection.ca.pem' },
  { key: 'vault.tlsServerName', source: 'pod-vault-server-name', rule: 'if-given', forPods: 'injection.env.VAULT_TLS_SERVER_NAME' },
  { key: 'config.vault.namespace', source: 'the variable VAULT_NAMESPACE', rule: 'if-given', forPods: 'injection.env.VAULT_NAMESPACE' },
  { key: 'vault.auth.kubernetes.mount', source: 'cluster', rule: 'always' },
  { key: 'namespaceRoles.mount', source: 'cluster', rule: 'always' },
  { key: 'namespaceRoles.loginMount', source: 'cluster', rule: 'always' },
  { key: 'namespaceRoles.policy', source: 'cluster', rule: 'always' },
  { key: 'namespaceRoles.folder', source: 'kv and folder', rule: 'always' },
  { key: 'namespaceRoles.namespaces', source: 'namespaces', rule: 'if-given' },
  { key: 'namespaceRoles.grants', source: 'grants', rule: 'always' },
  { key: 'namespaceRoles.groups', source: 'groups', rule: 'always' },
  { key: 'realSecrets.enabled', source: 'real-secrets', rule: 'if-given', unset: false },
  { key: 'realSecrets.secrets', source: 'secrets', rule: 'if-given', unset: {} },
  { key: 'injection.kvEngines', source: 'grants', rule: 'at-least' },
  { key: 'rollouts.leaseMounts', source: 'database-roles', rule: 'at-least' },
];

/** What the access file says about a value. Undefined if it leaves the value to the user. */
export function decisionOn(situation: Situation, key: string): unknown {
  const { plan } = situation;
  if (key.startsWith('realSecrets.')) {
    // Without the key, a user may run the writer with a role of their own. But a run that deletes our role has to end it.
    if (plan.realSecrets === undefined && !hasWriterInVault(situation)) return undefined;
    return key === 'realSecrets.enabled' ? Boolean(plan.realSecrets) : (plan.secrets ?? {});
  }
  if (key === 'namespaceRoles.namespaces') return plan.namespaces;
  if (key === 'namespaceRoles.grants') return plan.grants ?? [];
  if (key === 'namespaceRoles.groups') return accessIn(plan).groups;
  return valueAt(setupValues(plan, true), key);
}

/** The user's own CA in a ConfigMap or Secret can be renewed without a run, so it is meant to replace the generated one. */
export function hasCaElsewhere(values: Fields | undefined): boolean {
  return ['existingConfigMap', 'existingSecret'].some((name) =>
    valueAt(values, `vault.ca.${name}`),
  );
}

/** Returns those decided values that `values` sets differently. */
export function contradictedIn(values: Fields, situation: Situation): DecidedValue[] {
  return DECIDED_VALUES.filter(({ key, rule, unset = [] }) => {
    const [given, decided] = [valueAt(values, key), decisionOn(situation, key)];
    if (decided === undefined || (key === 'vault.ca.pem' && hasCaElsewhere(values))) return false;
    if (rule === 'at-least') return elements(decided).some((one) => !elements(given).includes(one));
    return !isSame(given ?? unset, decided);
  });
}

/** A PEM block in YAML may lose its last line break, and Helm sorts the keys of a mapping. */
function isSame(one: unknown, other: unknown): boolean {
  if (typeof one === 'string' && typeof other === 'string') return one.trim() === other.trim();
  return isDeepStrictEqual(one, other);
}

/** @throws Refusal */
export function refuseHiddenValues(situation: Situation): void {
  const own = situation.files.own?.values ?? {};
  const contradicted = contradictedIn(own, situation).filter(
    ({ key }) => valueAt(own, key) !== undefined,
  );
  const hidden = new Map(
    [...contradicted, ...outdatedCopies(own, situation)].map((one) => [one.key, one]),
  );
  if (hidden.size === 0) return;
  throw new Refusal(
    `These values in ${FILE_NAMES.own} would override what the access file decides:`,
    ...[...hidden.values()].map(({ key, source }) => `  ${key}, which follows from ${source}`),
    `Remove them from ${FILE_NAMES.own}. To keep such a value, set it in the access file instead.`,
  );
}

/** The user's copy of a generated value hides that this run changes or removes that value. */
function outdatedCopies(own: Fields, situation: Situation): DecidedValue[] {
  const [last, next] = [lastValues(situation), setupValues(situation.plan, true)];
  return DECIDED_VALUES.filter(({ rule }) => rule !== 'at-least').flatMap((value) => {
    const before = valueAt(last, value.key);
    if (!before || isSame(before, decisionOn(situation, value.key) ?? valueAt(next, value.key)))
      return [];
    const keys = value.forPods ? [value.key, value.forPods] : [value.key];
    return keys
      .filter((key) => isSame(valueAt(own, key), before))
      .map((key) => ({ ...value, key }));
  });
}
