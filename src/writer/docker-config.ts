/**
 * Reads a pull secret as the kubelet does (pkg/credentialprovider in Kubernetes). The API server only checks that it
 * is a JSON object. If the kubelet can't read one of a pod's pull secrets, it uses none of them.
 */
import { type Fields, fields, text } from '../shared/base/json.ts';

const ENTRY_TEXTS = ['username', 'password', 'email', 'auth'];
/** The kubelet ignores these, but a program that mounts the Secret can log in with them. */
const TOKENS = ['identitytoken', 'registrytoken'];

/** The content of `.dockercfg` is what `.dockerconfigjson` has in `auths`. */
export function asConfigJson(key: string, json: Fields): Fields {
  return key === '.dockercfg' ? { auths: json } : json;
}

/** Says why the kubelet can't read the configuration, without quoting any of it. */
export function whyUnreadable(config: Fields): string | undefined {
  if (!membersNamed(config, 'auths').every(isObject)) return 'auths is not a JSON object';
  const isTextMap = (value: unknown) =>
    isObject(value) && Object.values(fields(value)).every(isText);
  if (!membersNamed(config, 'HttpHeaders').every(isTextMap))
    return 'HttpHeaders is not a JSON object of strings';
  for (const registry of registriesIn(config)) {
    if (!isObject(registry)) return "a registry's login is not a JSON object";
    const mistyped = ENTRY_TEXTS.find((name) => !membersNamed(registry, name).every(isText));
    if (mistyped !== undefined) return `a registry's ${mistyped} is not a string`;
    const auth = textNamed(registry, 'auth');
    if (auth !== '' && !decodeAuth(auth)?.includes(':'))
      return "a registry's auth is not USER:PASSWORD in base64";
  }
  return undefined;
}

/**
 * Whether a readable configuration seems to have lost its credentials, as one does that Docker Desktop has saved.
 * One that lists no registry is taken to be meant, if it is plainly empty or names a credential helper.
 */
export function lacksCredentials(config: Fields): boolean {
  const has = (name: string) => membersNamed(config, name).length > 0;
  if (has('credHelpers')) return false;
  const registries = registriesIn(config);
  if (registries.length > 0) return !registries.some(hasCredentials);
  return Object.keys(config).length > 0 && !has('auths') && !has('credsStore');
}

function hasCredentials(registry: unknown): boolean {
  const auth = decodeAuth(textNamed(registry, 'auth')) ?? '';
  return /[^:]/.test(auth) || ['password', ...TOKENS].some((name) => textNamed(registry, name));
}

function registriesIn(config: Fields): unknown[] {
  return membersNamed(config, 'auths').flatMap((auths) => Object.values(fields(auths)));
}

/** Go matches the names of a struct's fields in any case, and treats null as absent. */
function membersNamed(object: unknown, name: string): unknown[] {
  return Object.entries(fields(object))
    .filter(([key, value]) => key.toLowerCase() === name.toLowerCase() && value !== null)
    .map(([, value]) => value);
}

function textNamed(object: unknown, name: string): string {
  return text(membersNamed(object, name).at(-1)) ?? '';
}

function isObject(value: unknown): boolean {
  return typeof value === 'object' && !Array.isArray(value);
}

function isText(value: unknown): boolean {
  return value === null || typeof value === 'string';
}

/** Go skips line breaks but no other space. The padding may be left out, but not in part. */
function decodeAuth(auth: string): string | undefined {
  const digits = auth.replace(/[\r\n]/g, '');
  try {
    return /\s/.test(digits) ? undefined : atob(digits);
  } catch {
    return undefined;
  }
}
