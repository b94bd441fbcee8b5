/**
 * Reads the names and paths of the flags and of the access file. They end up in a shell script, in HCL and in policies, so
 * nothing passes that is special to one of those.
 */
import { InvalidValue } from '../../../../shared/config/schema/invalid-value.ts';
import { EVERY_NAMESPACE } from '../../../../shared/wire/access.ts';
import { NAMESPACE_PLACEHOLDER } from '../../../../shared/wire/namespace-folder.ts';

export type ReadName = (text: string) => string | InvalidValue;

const PART = '\\w[\\w.-]*';
/** The names of existing secrets are more varied than those of folders: `.dockerconfigjson`, `ops@example.com`. */
const SECRET_PART = '(?!\\.\\.?(?:/|$))[\\w.@-]+';
/** The parts of an image's name, as container runtimes read it. */
const REGISTRY_HOST =
  '(?:[A-Za-z0-9](?:[A-Za-z0-9.-]*[A-Za-z0-9])?|\\[[0-9A-Fa-f:]+\\])(?::[0-9]+)?';
const IMAGE_PART = '[a-z0-9]+(?:(?:[.]|__?|-+)[a-z0-9]+)*';
/** An image's name without its tag, or the start of one. The charts' schemas have it too. */
export const IMAGE_PATH = `(?:${REGISTRY_HOST}|${IMAGE_PART})(?:/${IMAGE_PART})*`;

/** The valid forms. The JSON schema for editors has them too. */
export const FORMS = {
  label: /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/,
  serviceAccount: /^[a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?$/,
  namespacePrefix: /^(?:[a-z0-9][a-z0-9-]{0,61})?\*$/,
  registry: new RegExp(`^(?:[a-z]+://)?(${IMAGE_PATH})/?$`),
  mount: new RegExp(`^${PART}(?:/${PART})*$`),
  folder: new RegExp(`^(?:(?:${PART}|\\{namespace\\})(?:/(?!$)|$))+$`),
  grantedPath: new RegExp(`^${PART}(?=/)(?:/${SECRET_PART})*(?:/\\*)?$`),
};

const MAX_PATH_LENGTH = 256;
const TOO_LONG = new InvalidValue(`is longer than ${MAX_PATH_LENGTH} characters`);

/** The name of a namespace or a cluster. */
export function readLabel(text: string): string | InvalidValue {
  if (FORMS.label.test(text)) return text;
  const lower = text.toLowerCase();
  const message = 'is not a name of up to 63 lower-case letters, digits and inner hyphens';
  return new InvalidValue(message, { text, meant: FORMS.label.test(lower) ? lower : undefined });
}

/** Vault, which enforces the list of namespaces in its policies, knows only a `*` at the end. */
export function readNamespacePattern(text: string): string | InvalidValue {
  if (FORMS.namespacePrefix.test(text)) return text;
  if (!/[*?~]/.test(text)) return readLabel(text);
  const message = 'is not the start of a name followed by one *, the only pattern that works here';
  return new InvalidValue(message, { text, example: "'team-*'" });
}

/** A policy that lets the controllers attach a grant by a pattern would also let them attach it to another role. */
export function readGrantedNamespace(text: string): string | InvalidValue {
  if (text === EVERY_NAMESPACE) return text;
  if (!/[*?~]/.test(text)) return readLabel(text);
  return new InvalidValue("is a pattern, and a grant needs each namespace's exact name, or '*'", {
    text,
    remedy:
      'list the namespaces, or make them a group with one folder (docs/how-to/access.md#give-preview-environments-their-secrets)',
  });
}

export function readServiceAccount(text: string): string | InvalidValue {
  if (FORMS.serviceAccount.test(text)) return text;
  const message = /[*?~]/.test(text)
    ? 'is a pattern, and a grant needs the exact name of each service account'
    : "is not a service account's name, without its namespace: lower-case letters, digits, and inner hyphens and dots";
  return new InvalidValue(message, { text });
}

export function readGroupFolder(text: string): string | InvalidValue {
  if (!/[{}*]/.test(text)) return readMount(text);
  const message = "has a placeholder or a wildcard, but a group's namespaces all share one folder";
  return new InvalidValue(message, { text, example: 'previews/web' });
}

export function readMount(text: string): string | InvalidValue {
  if (text.length > MAX_PATH_LENGTH) return TOO_LONG;
  const path = withoutOuterSlashes(text);
  if (FORMS.mount.test(path)) return path;
  return new InvalidValue('is not a path with letters, digits and _ . - between its slashes', {
    text,
  });
}

/** The parent of the namespaces' folders, or a path with the placeholder. */
export function readFolder(text: string): string | InvalidValue {
  if (text.length > MAX_PATH_LENGTH) return TOO_LONG;
  const path = withoutOuterSlashes(text);
  const refuse = (message: string, example?: string) =>
    new InvalidValue(message, { text, ...(example && { example }) });
  if (path === '' || path === '.') {
    return refuse(
      `names no folder. For folders at the top of the engine, use ${NAMESPACE_PLACEHOLDER} alone`,
      `'${NAMESPACE_PLACEHOLDER}'`,
    );
  }
  if (path.split(NAMESPACE_PLACEHOLDER).length > 2) {
    return refuse(`has ${NAMESPACE_PLACEHOLDER} more than once`);
  }
  if (FORMS.folder.test(path)) return path;
  if (/[{}<>$+*]/.test(path)) {
    return refuse(
      `has an unknown placeholder or a wildcard. Only ${NAMESPACE_PLACEHOLDER} works, as a whole part of the path`,
    );
  }
  return refuse('is not a path with letters, digits and _ . - between its slashes');
}

/** With such a path, a pod could change policies, or get the credentials of another namespace. */
export function isVaultsOwn(path: string): boolean {
  return /^(?:sys|auth|identity)(?:\/|$)/i.test(path);
}

/** A secret, or with `/*` at its end a folder. */
export function readGrantedPath(text: string): string | InvalidValue {
  if (text.length > MAX_PATH_LENGTH) return TOO_LONG;
  const path = text.replace(/^\/(?:v1\/)?/, '');
  const refuse = (message: string, meant = '') =>
    new InvalidValue(message, { text, meant: FORMS.grantedPath.test(meant) ? meant : undefined });
  if (isVaultsOwn(path)) {
    return new InvalidValue(
      'is a path of Vault itself. No grant can open sys/, auth/ or identity/',
      {
        text,
        remedy:
          'remove it, and give the app a role of its own (docs/how-to/named-approles.md#a-role-for-one-app)',
      },
    );
  }
  if (FORMS.grantedPath.test(path)) return path;
  if (path.endsWith('/')) return refuse('ends with a slash. A folder ends with /*', `${path}*`);
  if (path.includes('#')) {
    return refuse('names a field. Vault grants only whole secrets', path.replace(/#.*/s, ''));
  }
  if (/[{}]/.test(path)) return refuse('has a placeholder. A grant needs the path itself');
  if (/[*+]/.test(path)) {
    return refuse('has a wildcard that is not allowed. Only a final /* is, after the mount');
  }
  if (FORMS.mount.test(path)) {
    return refuse("is missing either the mount of its secrets engine or the secret's name");
  }
  return refuse('is not a path with letters, digits and _ . @ - between its slashes');
}

function withoutOuterSlashes(text: string): string {
  return text.replace(/^\/|\/$/g, '');
}
