/** Tells the places that only mention a Secret's name from those where something may read the Secret. */
import { text } from '../../../shared/base/json.ts';
import type { KubeObject } from '../../../shared/wire/kubernetes.ts';
import { APP_KINDS } from '../model/kinds.ts';
import { namesIn, type Place } from './places.ts';

/** The annotations of other kinds configure a controller, such as `auth-secret` on an Ingress. */
const PLAIN_KINDS = ['ConfigMap', 'Secret', 'ServiceAccount', ...APP_KINDS];
const SENTENCE = /^(?:[\w'",.:][\w'",.:-]* ){3,}[\w'".-]+[.!]$/;
/** A comment, or a line of a script that prints a text and passes it to nothing. */
const REMARK = /^#|^(echo|printf) (?:[^|>`;&(]|>&2)*$/;
/** A pipe, a redirection or a substitution, which can take the output of any command in its line. */
const TAKES_OUTPUT = /(?<!\|)\|(?!\|)|>(?!&2)|[`(]/;
const BETWEEN_COMMANDS = /(?:;|&&|\|\|)\s*(?:(?:then|else|do|\{)\s+)?/;
/** With fewer words, it may be how a function returns the name. */
const MESSAGE = /^(?:echo|printf)(?: +[^\s>]+){3}/;

/** Returns a test for the names in this place. A script can have thousands, and is read only once. */
export function mentionsAt(object: KubeObject, { path, value }: Place): (name: string) => boolean {
  if (object.kind === 'ServiceAccount' && path === 'secrets[].name') return () => true;
  if (/(^|\.)metadata\.(annotations|labels)\./.test(path))
    return () => PLAIN_KINDS.includes(text(object.kind) ?? '');
  const active = value.split('\n').flatMap((line) => activePartsOf(line.trim()));
  // A single value, such as a volume's name, can have the name as a part of a word.
  if (active[0] === value.trim()) return () => false;
  // The space makes `namesIn` also try each name without the full stop after it.
  const used = new Set(active.flatMap((part) => [...namesIn(part), ...namesIn(`${part} `)]));
  return (name) => !used.has(name);
}

/** The parts of a line that are more than text for people. */
function activePartsOf(line: string): string[] {
  if (SENTENCE.test(line) || REMARK.test(line)) return [];
  if (TAKES_OUTPUT.test(line)) return [line];
  return line.split(BETWEEN_COMMANDS).filter((one) => !(MESSAGE.test(one) && REMARK.test(one)));
}

/** Only `helm test` creates such an object, so the app doesn't depend on it. */
export function isTestHook(object: KubeObject): boolean {
  const hook = text(object.metadata?.annotations?.['helm.sh/hook']);
  return hook?.split(',').every((one) => one.trim().startsWith('test')) ?? false;
}
