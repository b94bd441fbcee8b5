/** Tells the places that only mention a Secret's name from those where something may read the Secret. */
import { text } from '../../../shared/base/json.ts';
import type { KubeObject } from '../../../shared/wire/kubernetes.ts';
import { APP_KINDS } from '../model/kinds.ts';
import type { Place } from './places.ts';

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

export function isMention(object: KubeObject, { path, value }: Place, name: string): boolean {
  if (object.kind === 'ServiceAccount' && path === 'secrets[].name') return true;
  if (/(^|\.)metadata\.(annotations|labels)\./.test(path)) {
    return PLAIN_KINDS.includes(text(object.kind) ?? '');
  }
  const lines = value.split('\n').filter((line) => line.includes(name));
  return lines.every((line) => isOnlyText(line.trim(), name));
}

function isOnlyText(line: string, name: string): boolean {
  if (SENTENCE.test(line) || REMARK.test(line)) return true;
  const commands = line.split(BETWEEN_COMMANDS).filter((command) => command.includes(name));
  return !TAKES_OUTPUT.test(line) && commands.every((one) => MESSAGE.test(one) && REMARK.test(one));
}

/** Only `helm test` creates such an object, so the app doesn't depend on it. */
export function isTestHook(object: KubeObject): boolean {
  const hook = text(object.metadata?.annotations?.['helm.sh/hook']);
  return hook?.split(',').every((one) => one.trim().startsWith('test')) ?? false;
}
