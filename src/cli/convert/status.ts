/**
 * What the operators have recorded in an object's status. It is the only trace of the limits that are not in the input,
 * such as Vault's policies and the operator's flags. Its messages can quote a secret, so none is repeated.
 */
import { count, type Fields, fields, listOf, text } from '../../shared/base/json.ts';
import {
  exportOf,
  type InputObject,
  isFromCluster,
  nameOf,
  UnconvertibleError,
  VSO,
} from './objects.ts';

/** VSO can call an object Ready while it fails to read the secret. */
function conditionOf({ apiVersion, json }: InputObject): Fields {
  const wanted = apiVersion.startsWith(VSO) ? 'SecretSynced' : 'Ready';
  return fields(listOf(fields(json['status']), 'conditions').find(({ type }) => type === wanted));
}

/** ESO calls an object Ready after it has deleted the Secret, because Vault has no such secret. */
function isFailing(object: InputObject): boolean {
  const { status, reason } = conditionOf(object);
  const { valid } = fields(object.json['status']);
  return status === 'False' || reason === 'SecretDeleted' || valid === false;
}

/** Whether the operator's last attempt succeeded, and was for the spec that the object has now. */
export function isServed(object: InputObject): boolean {
  const { lastGeneration, syncedResourceVersion } = fields(object.json['status']);
  // Older versions of VSO have no conditions, and write the status only after a success.
  const hasSucceeded = conditionOf(object)['status'] === 'True' || Boolean(lastGeneration);
  const served = count(lastGeneration) ?? Number.parseInt(text(syncedResourceVersion) ?? '', 10);
  const hasChanged = served < (count(object.json.metadata?.generation) ?? 0);
  return hasSucceeded && !hasChanged && !isFailing(object);
}

const repair = (object: InputObject) =>
  `see why with \`kubectl describe ${object.kind.toLowerCase()}s -A --show-events\`. Once that is repaired, convert the output of ${exportOf(object)}`;

/**
 * An object that fails now is skipped even if it was served once, because someone may have withdrawn its access since.
 * @throws UnconvertibleError unless the operator serves the object, or the object comes from Git and has no status
 */
export function requireNotRefused(object: InputObject): void {
  if (isFailing(object)) {
    throw new UnconvertibleError(
      'fails under its operator, so Vault may deny what a grant would allow',
      repair(object),
    );
  }
  if (isServed(object) || !isFromCluster(object)) return;
  throw new UnconvertibleError(
    'has never been served by its operator with this spec',
    repair(object),
  );
}

/**
 * For a store or a SecretTransformation, which its operator doesn't use while it fails.
 * @throws UnconvertibleError
 */
export function requireNoFailure(used: InputObject): void {
  if (isFailing(used))
    throw new UnconvertibleError(`uses the ${nameOf(used)}, which is not ready`, repair(used));
}

/**
 * For a limit that the input's specs can't decide.
 * @param doubt completes "it …"
 * @throws UnconvertibleError unless the object's status shows that the operator serves it
 */
export function requireServed(object: InputObject, doubt: string): void {
  requireNotRefused(object);
  if (isServed(object)) return;
  throw new UnconvertibleError(
    `${doubt}, so only its status can show whether the operator serves it`,
    `convert the output of ${exportOf(object)}`,
  );
}
