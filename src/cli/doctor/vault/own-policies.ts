/** What the controllers' token may do, according to its policies and to Vault. */
import { sanitize } from '../../../shared/base/sanitize.ts';
import { isTemporary } from '../../../shared/vault/client/outage.ts';
import type { VaultClient } from '../../../shared/vault/client/vault-client.ts';
import { isVaultError } from '../../../shared/vault/client/vault-error.ts';
import { type Capabilities, lookupSelf, readCapabilities } from '../../../shared/vault/token.ts';
import { capabilitiesOn, example, indexByPath } from '../../common/access/policy-matching.ts';
import type { Rule } from '../../common/access/policy-parser.ts';
import { readPolicy } from './vault-settings.ts';

export interface OwnRule extends Rule {
  /** The name of the rule's policy. */
  readonly policy: string;
}

export interface OwnPolicies {
  readonly rules: readonly OwnRule[];
  /** The token's policies that it may not read. */
  readonly unread: readonly string[];
}

/** @throws VaultError */
export async function readOwnPolicies(vault: VaultClient): Promise<OwnPolicies> {
  const [rules, unread]: [OwnRule[], string[]] = [[], []];
  const { policies } = await lookupSelf(vault);
  for (const name of policies.filter((one) => one !== 'default')) {
    const found = await readPolicy(vault, name);
    if (isVaultError(found) && isTemporary(found)) throw found;
    if (isVaultError(found)) unread.push(sanitize(name));
    else for (const rule of found.rules) rules.push({ ...rule, policy: sanitize(name) });
  }
  return { rules, unread };
}

/**
 * Vault compiles all of a token's rules anew for each path that it is asked about, so 10,000 granted paths would take it
 * minutes. This many pairs of a path and a rule take about a second.
 */
const MAX_PAIRS = 200_000;
const MIN_PATHS = 30;

export interface Search<T> {
  /** The most important ones come first. */
  readonly items: readonly T[];
  /** Returns a path as in a policy. */
  readonly pathOf: (item: T) => string;
  readonly isWrong: (capabilities: Capabilities, item: T) => boolean;
}

/**
 * Finds the items on whose path the token has the wrong capabilities. Vault is asked first about those that look wrong in
 * the policies. If there are too many to ask about, `caveat` says so, and otherwise it is empty.
 * @throws VaultError
 */
export async function findWrongCapabilities<T>(
  vault: VaultClient,
  { rules }: OwnPolicies,
  { items, pathOf, isWrong }: Search<T>,
): Promise<{ readonly wrong: T[]; readonly caveat: string }> {
  const rulesNear = indexByPath(rules, ({ path }) => path);
  const exampleOf = (item: T) => example(pathOf(item));
  const suspects = new Set(
    items.filter((item) => {
      const path = exampleOf(item);
      return isWrong(capabilitiesOn(rulesNear(path), path), item);
    }),
  );
  const limit = Math.max(MIN_PATHS, Math.floor(MAX_PAIRS / rules.length));
  const asked = [...suspects.union(new Set(items))].slice(0, limit);
  const answers = await readCapabilities(vault, asked.map(exampleOf));
  const confirmed = new Set(asked.filter((item, at) => isWrong(answers[at] ?? [], item)));
  const wrong = confirmed.size === limit ? confirmed.union(suspects) : confirmed;
  const isComplete = asked.length === items.length;
  return {
    wrong: items.filter((item) => wrong.has(item)),
    caveat: isComplete ? '' : ` (Vault was asked about ${limit} of ${items.length} paths)`,
  };
}
