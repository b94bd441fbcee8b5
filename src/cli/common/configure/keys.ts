/** Where Vault gets the keys that verify the cluster's tokens: from the issuer (discovery), or as a copy. */
import { isDeepStrictEqual } from 'node:util';
import { elements, type Fields } from '../../../shared/base/json.ts';
import { ALGORITHMS, usesDiscovery } from '../access/issuer.ts';
import type { Change } from './change.ts';
import { withoutTrialMark } from './discovery.ts';
import { refuseToUndo, type Situation, writeCommand } from './situation.ts';

export interface KeysPlan {
  readonly change?: Change;
  readonly notes: readonly string[];
  /** Vault already fetches the keys from the issuer, so this run has no trial of that. */
  readonly reliesOnDiscovery?: true;
}

const NOTE_ON_COPY =
  "Vault has a copy of the cluster's signing keys. Before the cluster signs with a new key, run this again (docs/how-to/vault-connection.md#rotate-the-clusters-signing-keys).";

export function planKeys(situation: Situation): KeysPlan {
  const { plan, names, vault, run } = situation;
  const { issuer } = plan.cluster;
  const path = `auth/${names.accounts}/config`;
  const keys = plan.cluster.keys.map((key) => key.trim());
  const { config, trial } = withoutTrialMark(vault.keyConfig);
  const current = Object.fromEntries(
    Object.entries(config).filter(([name, value]) => name !== 'status' && !isEmpty(value)),
  );
  const { withCopy, withDiscovery } = newConfigs(current, issuer, keys);
  refuseConflicts(situation, path, current, withCopy);

  // The mount for the pods is enabled only after a discovery has worked.
  const hasWorked =
    trial === undefined &&
    current['oidc_discovery_url'] === issuer &&
    (vault.mounts.has(names.pods) || 'oidc_discovery_ca_pem' in current);
  if (!plan.copyKeys && hasOwnSource(current)) return { notes: [] };
  if (!plan.copyKeys && hasWorked) return { notes: [], reliesOnDiscovery: true };
  const copies = elements(current['jwt_validation_pubkeys']);
  const details = copies
    .filter((key) => !keys.includes(String(key)))
    .map(() => '  < a key that the cluster no longer lists');

  // A copy that still verifies tokens is never replaced by a trial, during which every login could fail.
  const hasWorkingCopy = details.length < copies.length;
  if (usesDiscovery(plan) && !hasWorkingCopy) {
    const hadCopy = copies.length > 0 || trial === 'of-copy';
    const change: Change = {
      kind: 'discover-keys',
      mount: names.accounts,
      issuer,
      body: withDiscovery,
      fallback: hadCopy ? withCopy : undefined,
      previous: vault.mounts.has(names.accounts) && trial === undefined ? current : undefined,
      isNewMount: !vault.mounts.has(names.accounts),
      summary: `let ${path} fetch the cluster's keys from ${issuer}, or ${hadCopy ? 'copy them' : 'stop'} if Vault cannot`,
      details,
    };
    return { change, notes: [] };
  }
  const advice = [
    `Warning: Vault has a copy of the cluster's signing keys, so no pod can start after the cluster rotates them. Once Vault can reach ${issuer}, let it fetch them:`,
    writeCommand(run, path, withDiscovery),
  ];
  if (isDeepStrictEqual(copies, keys)) return { notes: usesDiscovery(plan) ? advice : [] };
  const summary = `copy the cluster's keys to ${path}`;
  return {
    change: { kind: 'write', path, body: withCopy, summary, details },
    notes: usesDiscovery(plan) ? advice : [NOTE_ON_COPY],
  };
}

function isEmpty(value: unknown): boolean {
  return ['""', '[]', '{}', 'null'].includes(JSON.stringify(value));
}

function hasOwnSource(config: Fields): boolean {
  return 'jwks_url' in config || 'jwks_pairs' in config;
}

function without(config: Fields, names: RegExp): Fields {
  return Object.fromEntries(Object.entries(config).filter(([name]) => !names.test(name)));
}

/** A write replaces the whole configuration, so both new ones repeat the rest of the current one. */
function newConfigs(current: Fields, issuer: string, keys: readonly string[]) {
  const isNew = Object.keys(current).length === 0;
  const rest = isNew
    ? { jwt_supported_algs: ALGORITHMS }
    : without(current, /^(?:jwt_validation_pubkeys|jwks_|oidc_discovery_)/);
  const unbound = without(rest, /^bound_issuer$/);
  // The issuer is bound only together with discovery. Any other bound_issuer is the user's.
  const { oidc_discovery_url: discovery, bound_issuer: bound } = current;
  const isFromOldIssuer = discovery !== issuer && bound === discovery;
  return {
    withCopy: { ...(isFromOldIssuer ? unbound : rest), jwt_validation_pubkeys: keys } as Fields,
    withDiscovery: { ...unbound, oidc_discovery_url: issuer, bound_issuer: issuer },
  };
}

function refuseConflicts(
  { plan, run }: Situation,
  path: string,
  current: Fields,
  withCopy: Fields,
): void {
  const { issuer } = plan.cluster;
  const hasOwnCa = 'oidc_discovery_ca_pem' in current;
  if (plan.copyKeys && (hasOwnCa || hasOwnSource(current))) {
    const conflict =
      "Vault fetches the cluster's keys as an administrator has configured it, and this run has copy-keys.";
    refuseToUndo(run, path, withCopy, conflict);
  }
  const discovery = current['oidc_discovery_url'];
  if (hasOwnCa && discovery !== issuer) {
    const conflict = `Vault fetches keys from ${JSON.stringify(discovery)} with a CA of its own, but the cluster's issuer is ${issuer}.`;
    refuseToUndo(run, path, withCopy, conflict);
  }
  const bound = withCopy['bound_issuer'];
  if (bound !== undefined && bound !== issuer) {
    const conflict = `${path} has bound_issuer ${JSON.stringify(bound)}, and would reject the tokens of the cluster's issuer ${issuer}.`;
    refuseToUndo(run, path, without(current, /^bound_issuer$/), conflict);
  }
}
