/**
 * An admission policy can answer only with text, so these words are protocol. The policies and the programs may be of
 * different releases: never change a byte.
 */

/** Every denial by one of the controllers' guards begins with this. */
export const GUARD_MESSAGE_PREFIX = 'the controllers of kubernetes-vault may change only';

/** The message that the injection policy puts into the Event of a probe. */
export const PROBE_ANSWER = { served: 'served', notServed: 'not served' } as const;

/** The line about a virtual Secret that a pod does not get begins with this, in the annotation with the pod's warnings. */
export function unservedSecretPrefix(secret: string): string {
  return `the Secret ${secret} is not served`;
}
