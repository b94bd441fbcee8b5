/** Which namespaces may use a ClusterSecretStore. */
import { setFlagsFromString } from 'node:v8';
import * as z from 'zod/mini';
import { compileGoRegex } from '../../shared/config/go-regex.ts';
import { checkRequirements } from '../../shared/kube/label-selector.ts';
import type { LabelSelector } from '../../shared/wire/kubernetes.ts';
import {
  type InputObject,
  maybeList,
  maybeTexts,
  nameOf,
  type Objects,
  specOf,
  UnconvertibleError,
} from './objects.ts';
import { requireServed } from './status.ts';

const REQUIREMENT = z.strictObject({
  key: z.string(),
  operator: z.enum(['In', 'NotIn', 'Exists', 'DoesNotExist']),
  values: maybeList,
});
const CONDITION = z.strictObject({
  namespaces: maybeList,
  namespaceRegexes: maybeList,
  namespaceSelector: z.optional(
    z.strictObject({ matchLabels: maybeTexts, matchExpressions: z.optional(z.array(REQUIREMENT)) }),
  ),
});
const STORE = z.object({ conditions: z.optional(z.array(CONDITION)) });

/** The API server gives every namespace this label. */
export const NAME_LABEL = 'kubernetes.io/metadata.name';

/**
 * One name, expression or selector that matches is enough, in any of the conditions.
 * @throws UnconvertibleError
 */
export function requireConditionsMet(
  object: InputObject,
  store: InputObject,
  objects: Objects,
): void {
  const { namespace } = object;
  const { conditions = [] } = specOf(store, STORE);
  if (conditions.length === 0) return;
  if (conditions.some(({ namespaces }) => namespaces?.includes(namespace))) return;
  const matches = conditions
    .flatMap(({ namespaceRegexes = [] }) => namespaceRegexes)
    .map((source) => linearRegex(source)?.test(namespace));
  if (matches.includes(true)) return;

  const selectors = conditions.flatMap((one) => one.namespaceSelector ?? []) as LabelSelector[];
  const check = (selector: LabelSelector, labels: object = {}) =>
    checkRequirements(selector, { ...labels, [NAME_LABEL]: namespace });
  const byName = selectors.map((selector) => check(selector));
  if (byName.some((all) => all.every(({ key, isMet }) => key === NAME_LABEL && isMet))) return;
  if (byName.flat().some(({ key }) => key !== NAME_LABEL)) {
    const found = objects.find('Namespace', '', namespace);
    if (found === undefined) {
      throw new UnconvertibleError(
        `uses the ${nameOf(store)}, which selects namespaces by label, and its Namespace is not in the input`,
        'add the output of `kubectl get namespaces -o yaml` to the input',
      );
    }
    const { labels } = found.json.metadata ?? {};
    if (selectors.some((selector) => check(selector, labels).every(({ isMet }) => isMet))) return;
  }

  if (!matches.includes(undefined)) {
    throw new UnconvertibleError(
      `is in a namespace that the conditions of the ${nameOf(store)} exclude`,
      "remove the object. If the namespace should have access to this secret, add the namespace to the store's conditions, and convert again",
    );
  }
  requireServed(object, `uses the ${nameOf(store)}, whose namespaceRegexes can't be checked here`);
}

/** Lookarounds, escapes and classes that Go lacks or understands differently, and capitals where case is ignored. */
const NOT_SHARED = /\(\?<?[=!]|\\[^\WdDwWsSbB]|\[\^?\]|^\(\?i\).*[A-Z]/;

/**
 * Compiles for V8's second engine, which like Go's never backtracks, so that no expression can hang the command.
 * Returns undefined if the result could differ from Go's, or if that engine refuses the expression.
 */
function linearRegex(source: string): RegExp | undefined {
  const portable = compileGoRegex(source);
  if (typeof portable === 'string' || NOT_SHARED.test(source)) return undefined;
  setFlagsFromString('--enable-experimental-regexp-engine');
  try {
    // oxlint-disable-next-line no-invalid-regexp -- V8 adds the flag l together with that engine.
    return new RegExp(portable.source, 'l');
  } catch {
    return undefined;
  }
}
