/** Finds the texts in values and manifests, and the names of virtual Secrets in a text. */

import { fields, isObject } from '../../../shared/base/json.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import { FROM_VAULT_PREFIX } from '../../../shared/wire/from-vault.ts';
import type { Step } from '../manifests/yaml/lines.ts';

export interface Place {
  /** Such as `spec.tls[].secretName`. */
  readonly path: string;
  /** The same path as Helm's --set takes it, such as `spec.tls[0].secretName`. */
  readonly key: string;
  readonly steps: readonly Step[];
  readonly value: string;
  /** The objects around the text, the outermost first. */
  readonly parents: readonly unknown[];
}

/**
 * Lists the texts in a value.
 * @param isWanted saves memory, since aliases can make millions of texts. It also gets the text's own key or index.
 */
export function placesIn(
  root: unknown,
  isWanted: (text: string, step: Step | undefined) => boolean = () => true,
): Place[] {
  const places: Place[] = [];
  const steps: Step[] = [];
  const parents: unknown[] = [];
  const enter = (step: Step, value: unknown) => {
    steps.push(step);
    search(value);
    steps.pop();
  };
  const search = (value: unknown): void => {
    if (typeof value === 'string') {
      if (isWanted(value, steps.at(-1)))
        places.push({ ...spelled(steps), steps: [...steps], value, parents: [...parents] });
    } else if (Array.isArray(value)) {
      for (let index = 0; index < value.length; index++) enter(index, value[index]);
    } else if (isObject(value)) {
      parents.push(value);
      for (const name of Object.keys(value)) enter(name, value[name]);
      parents.pop();
    }
  };
  search(root);
  return places;
}

function spelled(steps: readonly Step[]): Pick<Place, 'path' | 'key'> {
  let [path, key] = ['', ''];
  for (const step of steps) {
    const dot = path ? '.' : '';
    path += typeof step === 'number' ? '[]' : dot + step;
    key += typeof step === 'number' ? `[${step}]` : dot + step.replace(/[.,=[\\]/g, '\\$&');
  }
  return { path, key };
}

/** Lists the texts that may define or name a virtual Secret, even with a typo in its prefix. */
export function vaultPlacesIn(
  root: unknown,
  isDefined: (name: string) => boolean = () => false,
): Place[] {
  return placesIn(
    root,
    (text, step) =>
      /vault/i.test(text) ||
      (typeof step === 'string' &&
        (step.endsWith(ANNOTATION.asSecret) || (/(secret|name)$/i.test(step) && isDefined(text)))),
  ).filter(({ parents }) => !parents.some(isAdmissionPolicy));
}

/** Its expressions and messages can contain a name, as those of our own policies do, but they read no Secret. */
function isAdmissionPolicy(object: unknown): boolean {
  const { kind } = fields(object);
  return kind === 'MutatingAdmissionPolicy' || kind === 'ValidatingAdmissionPolicy';
}

/** Finds the names also in a flag or a configuration file. A mount's path that is named after the Secret is harmless. */
export function namesIn(content: string): string[] {
  // A sentence can end with the name.
  const words = (/\s/.test(content) ? content.replace(/\.(?!\w)/g, '') : content).match(
    /[\w./-]+/g,
  );
  return (words ?? [])
    .flatMap((word) => (word.startsWith('/') ? [] : word.split('/')))
    .filter((word) => word.startsWith(FROM_VAULT_PREFIX));
}

/** The names that a text defines, if it is the annotation vault-as-secret. */
export function definedIn({ path, value }: Place): string[] {
  return path.endsWith(ANNOTATION.asSecret)
    ? (value.match(/(?=[a-z0-9])(?<=^[ \t]*)[a-z0-9.-]+(?=\/)/gm) ?? [])
    : [];
}

/** Whether a field is one that names a Secret, such as `secretName`, `secretRef.name` or `existingSecret`. */
export function namesSecret({ path }: Pick<Place, 'path'>): boolean {
  return /secret(name|\w{0,100}(\[\])?\.name)?$/i.test(path);
}

export const NEARLY_PREFIX = /^from[-_.]?vault[-_.:/](?=[\w.-]+$)/i;
