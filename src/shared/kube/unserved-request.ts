/** Recognizes a pod that asks for secrets, with annotations or by a Secret's name, and which has no container that would fetch them. */

import { elements, type Fields, fields, text } from '../base/json.ts';
import { ANNOTATION, annotationsAskingFor } from '../wire/annotations.ts';
import { findByName } from './init-facts.ts';
import {
  isTooLargeToSearch,
  type UnservedReference,
  unservedReference,
} from './unserved-reference.ts';

/** Any of these makes the admission policy add our init container. */
const REQUESTS = annotationsAskingFor('login', 'secrets');
const LOGINS = annotationsAskingFor('login');

export const AGENT_INJECT = 'vault.hashicorp.com/agent-inject';

export interface UnservedRequest {
  /** The names of the annotations that ask: some of ours, that of the Vault Agent Injector, or none beside a `reference`. */
  readonly annotations: readonly string[];
  /** A webhook or another policy added them during admission, after our policy had run. */
  readonly isAnnotatedLate: boolean;
  readonly reference?: UnservedReference;
}

/** For a pod whose annotation names none of its init containers. Undefined if the pod lacks nothing. */
export function unservedRequest(metadata: Fields, spec: Fields): UnservedRequest | undefined {
  const all = fields(metadata['annotations']);
  const ours = REQUESTS.filter((key) => key in all && !isBlankList(key, all[key]));
  const reference = unservedReference(all, spec);
  const asksUs = ours.length > 0 || reference !== undefined;
  if (!asksUs && !waitsForAgent(all, spec)) return undefined;
  const annotations = asksUs ? ours : [AGENT_INJECT];
  // Any init container of ours serves a role, but only one that mounts the annotations serves the others.
  const isRoleOnly = annotations.every((key) => LOGINS.includes(key));
  if (hasOurContainer(spec, isRoleOnly ? LOGIN_VARIABLES : ['ANNOTATIONS_PATH'])) return undefined;
  const keys = reference?.kind === 'defined' ? [...annotations, ANNOTATION.asSecret] : annotations;
  const isAnnotatedLate = keys.length > 0 && isAddedInAdmission(keys, metadata);
  if (reference === undefined) return { annotations, isAnnotatedLate };
  const blocker = ours.length > 0 || ANNOTATION.asSecret in all ? undefined : blockerIn(all, spec);
  return {
    annotations,
    isAnnotatedLate,
    reference: { ...reference, ...(blocker && { blocker }) },
  };
}

/** For a pod that asks only by a Secret's name. */
function blockerIn(annotations: Fields, spec: Fields): UnservedReference['blocker'] {
  if (isTooLargeToSearch(spec)) return 'too-large';
  return AGENT_INJECT in annotations ? 'agent-annotations' : undefined;
}

/** A chart may render an empty list of secrets, which asks for nothing. An empty role is a mistake to report. */
function isBlankList(key: string, value: unknown): boolean {
  const isList = key === ANNOTATION.env || key === ANNOTATION.secrets;
  return isList && typeof value === 'string' && !/\S/.test(value);
}

/**
 * Looks for the containers that the injectors of Vault and OpenBao add. Their `agent-inject-status` proves nothing, because
 * manifests have it too: as `update` from tutorials, or as `injected` from a running pod.
 */
function waitsForAgent(annotations: Fields, spec: Fields): boolean {
  const isAgent = (container: unknown) =>
    /^(vault|openbao)-agent/.test(text(fields(container)['name']) ?? '');
  return (
    /^(true|True|TRUE|t|T|1)$/.test(text(annotations[AGENT_INJECT]) ?? '') &&
    !['initContainers', 'containers'].some((key) => elements(spec[key]).some(isAgent)) &&
    !(ANNOTATION.agentAnnotations in annotations)
  );
}

/** Our init container has one of these variables, by its login. */
const LOGIN_VARIABLES = ['VAULT_ROLE_ID', 'VAULT_ROLE_ID_LOGIN', 'VAULT_ROLE'];

export function hasOurContainer(spec: Fields, variables = LOGIN_VARIABLES): boolean {
  return elements(spec['initContainers']).some((container) =>
    variables.some((name) => findByName(name, fields(container)['env'])),
  );
}

/** The API server records who has written each field before admission, so what admission adds has no manager. */
function isAddedInAdmission(keys: readonly string[], metadata: Fields): boolean {
  const managed = elements(metadata['managedFields']).map((entry) =>
    fields(fields(fields(fields(entry)['fieldsV1'])['f:metadata'])['f:annotations']),
  );
  return managed.length > 0 && !managed.some((own) => keys.some((key) => `f:${key}` in own));
}
