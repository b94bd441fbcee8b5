/** Decides for each name whether it is served. The first problem in the list below is its verdict. */

import { sanitize } from '../../shared/base/sanitize.ts';
import { FIRST_MINOR, isTooOldFor, OLDER_CLUSTERS_GUIDE } from '../../shared/kube/versions.ts';
import { FROM_VAULT_PREFIX } from '../../shared/wire/from-vault.ts';
import { secretAt } from '../common/inputs/lookups.ts';
import type { Rendering } from '../common/inputs/render.ts';
import { lackedConnections } from '../common/lint/network.ts';
import type { Target } from '../common/model/target.ts';
import {
  definedIn,
  NEARLY_PREFIX,
  namesIn,
  namesSecret,
  vaultPlacesIn,
} from '../common/references/places.ts';
import { findUses, type Use } from '../common/references/uses.ts';

export interface Verdict {
  readonly name: string;
  readonly result: string;
  readonly reasons: readonly string[];
  /** Without the mentions. */
  readonly uses: readonly Use[];
  /** Whether the annotation vault-as-secret defines the name. */
  readonly isDefined: boolean;
}

const NEEDS_REAL_SECRET = 'needs a real Secret';
const MAY_NEED_REAL_SECRET = 'may need a real Secret';

export function callsForRealSecret({ result }: Verdict): boolean {
  return result === NEEDS_REAL_SECRET || result === MAY_NEED_REAL_SECRET;
}

export function judgeNames(rendering: Rendering, target: Target): Verdict[] {
  const { values, objects } = rendering;
  const places = [...vaultPlacesIn(values), ...vaultPlacesIn(objects)];
  const defined = places.flatMap(definedIn);
  const found = [...usesByLookup(rendering, defined, target), ...findUses(objects, target)];
  const real = objects.flatMap(({ kind, metadata }) => (kind === 'Secret' ? [metadata?.name] : []));
  const typos = places
    .filter((place) => namesSecret(place) && NEARLY_PREFIX.test(place.value))
    .flatMap(({ value }) => (real.includes(value) ? [] : value));
  const meant = [
    ...vaultPlacesIn(values).flatMap(({ value }) => namesIn(value)),
    ...defined,
    ...typos,
    ...found.flatMap(({ secret, isMention }) => (isMention ? [] : secret)),
  ];
  // Charts also build names from a Secret's name, such as NAME-test.
  const origin = (secret: string) =>
    meant.includes(secret) ? secret : (meant.find((name) => secret.startsWith(name)) ?? secret);
  const byName = Map.groupBy(found, ({ secret }) => origin(secret));
  return [...new Set([...meant, ...byName.keys()])].sort().map((name) => {
    const all = byName.get(name) ?? [];
    const uses = all.filter(({ isMention }) => !isMention);
    const isDefined = defined.includes(name);
    const { result, reasons } = judge({ name, uses, isDefined }, rendering, target);
    const mentions = all
      .filter(({ isMention }) => isMention)
      .map(
        ({ user, path }) =>
          `note: ${user} has the name in ${sanitize(path)}, where no Secret will be found`,
      );
    return { name, uses, isDefined, result, reasons: [...new Set([...reasons, ...mentions])] };
  });
}

function usesByLookup(
  { lookups = [] }: Rendering,
  defined: readonly string[],
  target: Target,
): Use[] {
  const uses = lookups.flatMap(({ path, step, effect }): Use[] => {
    const { name = '', namespace = target.namespace } = secretAt(path) ?? {};
    if (!(name.startsWith(FROM_VAULT_PREFIX) || defined.includes(name))) return [];
    const use = { secret: name, namespace, user: `helm ${step}`, path: 'a lookup' };
    return effect === 'none'
      ? [{ ...use, user: 'the chart', obstacle: undefined, isMention: true }]
      : [{ ...use, obstacle: 'the chart reads it with lookup, which finds nothing' }];
  });
  // A lookup that matters in both steps is reported for the first one.
  const firstFor = ({ secret }: Use) => uses.find((one) => one.secret === secret && one.obstacle);
  return uses.filter((use) => (firstFor(use) ?? use) === use);
}

function judge(
  { name, uses, isDefined }: Pick<Verdict, 'name' | 'uses' | 'isDefined'>,
  { objects, lookups = [], deadValues }: Rendering,
  target: Target,
): Pick<Verdict, 'result' | 'reasons'> {
  const ifSo = (condition: boolean, reason: string) => (condition ? [reason] : []);
  const each = (problem: 'obstacle' | 'excess') =>
    uses.flatMap((use) => (use[problem] ? `${use.user}: ${use[problem]}` : []));
  const lacks = uses.flatMap(({ pod, namespace, user }) =>
    (pod ? lackedConnections(pod, namespace, objects, target) : []).map((lack) => ({
      ...lack,
      user,
    })),
  );
  const blocked = lacks.flatMap(({ user, connection, isCertain }) =>
    ifSo(isCertain, `${user}: the chart's NetworkPolicies allow no ${connection}`),
  );
  const unknown = new Set(lookups.flatMap(({ path, effect }) => ifSo(effect === 'unknown', path)));
  const switchOn =
    "check the value's key, and that the part of the chart that uses it is switched on";
  const problems = {
    'probably a typo': ifSo(
      !(isDefined || name.startsWith(FROM_VAULT_PREFIX)),
      `this names a real Secret. For a virtual Secret, write ${sanitize(name.replace(NEARLY_PREFIX, FROM_VAULT_PREFIX))}`,
    ),
    'not a valid name': ifSo(
      !/^[a-z0-9.-]*[a-z0-9]$/.test(name),
      "a Secret's name has only a-z, 0-9, dots and hyphens",
    ),
    [NEEDS_REAL_SECRET]: each('obstacle'),
    'over a limit': each('excess'),
    [MAY_NEED_REAL_SECRET]: ifSo(
      unknown.size > 0,
      `a lookup is not ruled out, because the chart depends on what your cluster has at ${sanitize([...unknown].join(', '))}`,
    ),
    'reaches no pod': ifSo(uses.length === 0, switchOn),
    'a value reaches no pod': deadValues.flatMap(({ secret, key }) =>
      ifSo(secret === name, `${sanitize(key)}: ${switchOn}`),
    ),
    'blocked by a NetworkPolicy': blocked.concat(
      ifSo(
        blocked.length > 0,
        'allow these connections (docs/how-to/network-policies.md#what-a-pod-needs)',
      ),
    ),
    'needs inject': ifSo(
      isTooOldFor('betaPolicies', target.kubeVersion),
      `Kubernetes before 1.${FIRST_MINOR.betaPolicies} can't add the init container. Pass the manifests through kubernetes-vault inject (${OLDER_CLUSTERS_GUIDE})`,
    ),
  };
  const problem = Object.entries(problems).find(([, reasons]) => reasons.length > 0);
  if (problem) return { result: problem[0], reasons: problem[1] };
  const doubts = lacks.map(
    ({ user, connection }) =>
      `note: ${user} needs ${connection}. Make sure that the chart's NetworkPolicies allow it in your cluster`,
  );
  const owners = uses.flatMap((use) =>
    (use.doubts ?? []).map((one) => `note: ${use.user}: ${one}`),
  );
  return { result: 'served', reasons: [...uses.map(({ user }) => user), ...doubts, ...owners] };
}
