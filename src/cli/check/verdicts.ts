/** Decides for each name whether it is served. The first problem in the list below is its verdict. */

import { fields } from '../../shared/base/json.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import { FIRST_MINOR, isTooOldFor } from '../../shared/kube/versions.ts';
import { FROM_VAULT_PREFIX } from '../../shared/wire/from-vault.ts';
import { OLDER_CLUSTERS_GUIDE } from '../../shared/wire/old-kubelet.ts';
import { secretAt } from '../common/inputs/lookups.ts';
import { lackedConnections } from '../common/lint/network.ts';
import { isFromCluster } from '../common/lint/rules/rule.ts';
import { type Origin, originOf } from '../common/manifests/origins.ts';
import { byName } from '../common/model/scope.ts';
import type { Target } from '../common/model/target.ts';
import {
  definedIn,
  NEARLY_PREFIX,
  namesIn,
  namesSecret,
  vaultPlacesIn,
} from '../common/references/places.ts';
import { isChartValue } from '../common/references/releases.ts';
import { findUses, isDefinedIn, type Use } from '../common/references/uses.ts';
import type { ScopedInput } from './scoped-inputs.ts';

interface Reason {
  readonly message: string;
  /** Undefined if the reason is not about one use. */
  readonly origin?: Origin;
}

export interface Verdict {
  readonly name: string;
  readonly result: string;
  readonly origin: Origin;
  readonly reasons: readonly Reason[];
  /** Without the mentions. */
  readonly uses: readonly Use[];
  /** Whether the annotation vault-as-secret defines the name. */
  readonly isDefined: boolean;
  /** Whether these manifests leave the Secret unused, while another input uses it. That is not an alarm. */
  readonly isOnlyUsedElsewhere: boolean;
}

export const PROBABLY_A_TYPO = 'probably a typo';
export const REACHES_NO_POD = 'reaches no pod';
export const NEEDS_REAL_SECRET = 'needs a real Secret';
export const MAY_NEED_REAL_SECRET = 'may need a real Secret';

export function callsForRealSecret({ result }: Verdict): boolean {
  return result === NEEDS_REAL_SECRET || result === MAY_NEED_REAL_SECRET;
}

/** Returns the verdicts of each input. */
export function judgeNames(inputs: readonly ScopedInput[], target: Target): Verdict[][] {
  const found = inputs.map((input) => ({ input, names: namesOf(input, target) }));
  const used = new Set(
    found.flatMap(({ names }) => names.flatMap(({ name, uses }) => (uses.length > 0 ? name : []))),
  );
  return found.map(({ input, names }) =>
    names
      // The input that uses a name has the verdict on it.
      .filter(
        ({ name, isOnlyMentioned }) => !isOnlyMentioned || beginningOf(name, used) === undefined,
      )
      .map((named) => {
        const { result, reasons } = judge(named, input, target);
        const notes = named.mentions.map(({ user, path, origin }) => ({
          message: `note: ${user} has the name in ${sanitize(path)}, where no Secret will be found`,
          origin,
        }));
        const origin = reasons[0]?.origin ?? named.origin;
        // In a chart, an unused name is the sign of a mistyped key in the values.
        const isOnlyUsedElsewhere =
          result === REACHES_NO_POD && used.has(named.name) && input.origin.input?.kind !== 'chart';
        return { ...named, origin, result, isOnlyUsedElsewhere, reasons: [...reasons, ...notes] };
      }),
  );
}

interface Named extends Omit<Verdict, 'result' | 'reasons' | 'isOnlyUsedElsewhere'> {
  readonly mentions: readonly Use[];
  readonly isOnlyMentioned: boolean;
}

function namesOf(input: ScopedInput, target: Target): Named[] {
  const { values, objects, scope } = input;
  const places = [fields(values), ...objects].flatMap((object) =>
    vaultPlacesIn(object).map((place) => ({ ...place, object })),
  );
  const defined = new Map(
    places
      .filter(({ object, steps }) => !isChartValue(object, steps, scope))
      .flatMap((place) => definedIn(place).map((name) => [name, place] as const)),
  );
  const typos = new Map(
    places
      .filter((place) => namesSecret(place) && NEARLY_PREFIX.test(place.value))
      .filter(({ value }) => !scope.has(byName, `Secret/${value}`))
      .filter(
        ({ value, object, steps }) =>
          !(value.startsWith(FROM_VAULT_PREFIX) && isChartValue(object, steps, scope)),
      )
      .map((place) => [place.value, place]),
  );
  const isStored = objects.every(isFromCluster);
  const inObjects = findUses(objects, target, scope).map((use) =>
    // The lines of kubectl's output don't help to find an object.
    isStored ? { ...use, user: use.user.replace(' ', ` ${sanitize(use.namespace)}/`) } : use,
  );
  const found = [
    ...usesByLookup(input, new Set(defined.keys()), target),
    ...inObjects.filter((use) => !use.isChartValue),
  ];
  const passedOn = new Set(inObjects.flatMap((use) => (use.isChartValue ? use.secret : [])));
  const declared = new Set([
    ...vaultPlacesIn(values)
      .flatMap(({ value }) => namesIn(value))
      .filter((name) => !passedOn.has(name)),
    ...defined.keys(),
  ]);
  const meant = new Set([
    ...declared,
    ...typos.keys(),
    ...found.flatMap(({ secret, isMention }) => (isMention ? [] : secret)),
  ]);
  const usesByName = Map.groupBy(found, ({ secret }) => beginningOf(secret, meant) ?? secret);
  return [...new Set([...meant, ...usesByName.keys()])].sort().map((name) => {
    const all = usesByName.get(name) ?? [];
    const place = defined.get(name) ?? typos.get(name);
    const written = place ? originOf(place.object, place.steps) : all[0]?.origin;
    return {
      name,
      origin: written?.file ? written : input.origin,
      uses: all.filter(({ isMention }) => !isMention),
      mentions: all.filter(({ isMention }) => isMention),
      isDefined:
        defined.has(name) || all.some(({ namespace }) => isDefinedIn(scope, namespace, name)),
      isOnlyMentioned:
        !declared.has(name) && all.length > 0 && all.every(({ isMention }) => isMention),
    };
  });
}

/** The longest of the names with which this one begins. Charts build names from a Secret's name, such as NAME-test. */
function beginningOf(secret: string, names: ReadonlySet<string>): string | undefined {
  for (let name = secret; name !== ''; name = name.slice(0, -1)) if (names.has(name)) return name;
  return undefined;
}

function usesByLookup(
  { lookups = [], origin }: ScopedInput,
  defined: ReadonlySet<string>,
  target: Target,
): Use[] {
  const uses = lookups.flatMap(({ path, step, effect }): Use[] => {
    const { name = '', namespace = target.namespace } = secretAt(path) ?? {};
    if (!(name.startsWith(FROM_VAULT_PREFIX) || defined.has(name))) return [];
    const use = { secret: name, namespace, user: `helm ${step}`, path: 'a lookup', origin };
    return effect === 'none'
      ? [{ ...use, user: 'the chart', obstacle: undefined, isMention: true }]
      : [{ ...use, obstacle: 'the chart reads it with lookup, which finds nothing' }];
  });
  // A lookup that matters in both steps is reported for the first one.
  const firstFor = ({ secret }: Use) => uses.find((one) => one.secret === secret && one.obstacle);
  return uses.filter((use) => (firstFor(use) ?? use) === use);
}

function judge(
  { name, uses, isDefined }: Named,
  { scope, lookups = [], deadValues }: ScopedInput,
  target: Target,
): Pick<Verdict, 'result' | 'reasons'> {
  const ifSo = (condition: boolean, message: string): Reason[] => (condition ? [{ message }] : []);
  const each = (problem: 'obstacle' | 'excess') =>
    uses.flatMap((use) =>
      use[problem] ? { message: `${use.user}: ${use[problem]}`, origin: use.origin } : [],
    );
  const lacks = uses.flatMap(({ pod, namespace, user, origin }) =>
    (pod ? lackedConnections(pod, namespace, scope, target) : []).map((lack) => ({
      ...lack,
      user,
      origin,
    })),
  );
  const blocked = lacks.flatMap(({ user, origin, connection, isCertain }): Reason[] =>
    isCertain
      ? [{ message: `${user}: the chart's NetworkPolicies allow no ${connection}`, origin }]
      : [],
  );
  const unknown = new Set(
    lookups.flatMap(({ path, effect }) => (effect === 'unknown' ? path : [])),
  );
  const switchOn = "check the value's key, and that the part of the chart that uses it is enabled";
  const problems = {
    [PROBABLY_A_TYPO]: ifSo(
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
    [REACHES_NO_POD]: ifSo(uses.length === 0, switchOn),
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
  const doubts = lacks.map(({ user, origin, connection }) => ({
    message: `note: ${user} needs ${connection}. Make sure that the chart's NetworkPolicies allow it in your cluster`,
    origin,
  }));
  const owners = uses.flatMap((use) =>
    (use.doubts ?? []).map((one) => ({ message: `note: ${use.user}: ${one}`, origin: use.origin })),
  );
  const users = uses.map(({ user, origin }) => ({ message: user, origin }));
  return { result: 'served', reasons: [...users, ...doubts, ...owners] };
}
