/** Tells the places that only mention a Secret's name from those where something may read the Secret. */
import { text } from '../../shared/base/json.ts';
import type { KubeObject } from '../../shared/wire/kubernetes.ts';
import type { Place } from './places.ts';

/** The annotations of other kinds configure a controller, such as `auth-secret` on an Ingress. */
const PLAIN_KINDS =
  /^(ConfigMap|Secret|ServiceAccount|Pod|Deployment|StatefulSet|DaemonSet|Rollout|Job|CronJob)$/;
const SENTENCE = /^(?:[\w'",.:][\w'",.:-]* ){3,}[\w'".-]+[.!]$/;
/** A comment, or a line of a script that prints a text and passes it to nothing. */
const REMARK = /^#|^(echo|printf) (?:[^|>`;&(]|>&2)*$/;

export function isMention(object: KubeObject, { path, value }: Place, name: string): boolean {
  if (object.kind === 'ServiceAccount' && path === 'secrets[].name') return true;
  if (/(^|\.)metadata\.(annotations|labels)\./.test(path)) {
    return PLAIN_KINDS.test(text(object.kind) ?? '');
  }
  const lines = value.split('\n').filter((line) => line.includes(name));
  return lines.every((line) => SENTENCE.test(line.trim()) || REMARK.test(line.trim()));
}

/** Only `helm test` creates such an object, so the app doesn't depend on it. */
export function isTestHook(object: KubeObject): boolean {
  const hook = text(object.metadata?.annotations?.['helm.sh/hook']);
  return hook?.split(',').every((one) => one.trim().startsWith('test')) ?? false;
}
