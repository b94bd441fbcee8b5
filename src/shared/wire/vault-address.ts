import { isIP, isIPv6 } from 'node:net';
import { trimSlashes, withoutFinalSlashes } from '../base/slashes.ts';
import { cleanText } from '../base/user-text.ts';

/** Vault's address. */
export interface VaultAddress {
  /** As written, because pods and apps get it: with its path, but without `/v1` or a final slash. */
  readonly text: string;
  readonly url: URL;
}

/** The address of the API or of the web interface, as people copy it from a request or a browser. */
const COPIED_PATH = /^(https?:\/\/[^/]+)\/(?:v1|ui(?:\/vault(?:\/.*)?)?)\/?$/i;

interface WrongAddress {
  /** Continues "the address …". */
  readonly message: string;
  /** The corrected address, where it is clear. */
  readonly meant?: string;
}

/** Reads an address that a person wrote. */
export function readVaultAddress(written: string): VaultAddress | WrongAddress {
  const text = cleanText(written).replace(COPIED_PATH, '$1');
  // URL also accepts https:/vault and https:vault, which other programs do not.
  if (!/^https?:\/\/[^/\\]/i.test(text)) {
    return { message: 'is not a URL that starts with https:// or http://' };
  }
  const url = URL.parse(text);
  if (url === null)
    return missingBrackets(text) ?? { message: 'is not a single URL with a valid host and port' };
  if (url.username !== '' || url.password !== '') {
    return { message: 'holds a user name or password, which Vault does not support' };
  }
  if (/[?#\s]/.test(text)) return { message: 'holds a space, a query (?) or a fragment (#)' };
  if (!/^(?:[\w.-]+|\[.+\])$/.test(url.hostname)) {
    return { message: 'names a host that is neither a DNS name nor an IP address' };
  }
  // Apps append /v1/…, and Vault 2 refuses a path with two slashes in a row.
  return { text: withoutFinalSlashes(text), url };
}

function missingBrackets(text: string): WrongAddress | undefined {
  const [, scheme, authority = '', path = ''] = /^(\w+:\/\/)([^/]+)(\/[^?#\s]*)?$/.exec(text) ?? [];
  // The last group could also belong to the address, but is more likely a port if it looks like one.
  const [, host = '', port] = /^(.+)(:(?:80|\d{3,5}))$/.exec(authority) ?? [];
  const message = 'has an IPv6 address without brackets';
  if (isIPv6(host)) return { message, meant: `${scheme}[${host}]${port}${path}` };
  return isIPv6(authority) ? { message, meant: `${scheme}[${authority}]${path}` } : undefined;
}

/** Whether the path ends in `/v1`, which is right only behind a proxy that expects it. */
export function endsInApiPath({ pathname }: URL): boolean {
  return /\/v1\/?$/.test(pathname);
}

/** The URL of a path below `v1/`. */
export function apiUrl(address: string, path: string): URL {
  return new URL(`${withoutFinalSlashes(new URL(address).href)}/v1/${path}`);
}

/** Reads the name in Vault's certificate. Undefined if it is neither a DNS name nor an IP address. */
export function parseServerName(text: string): string | undefined {
  return /^[\w.-]+$/.test(text) || isIP(text) !== 0 ? text.replace(/\.$/, '') : undefined;
}

/** Whether an HTTP header may contain the text, as it may all tokens and namespaces of Vault. */
export function isHeaderText(text: string): boolean {
  return /^[\x21-\x7e]+$/.test(text);
}

const SEGMENT = /^[A-Za-z0-9_.~+@-]+$/;

/**
 * An auth method's mount path as in `auth/<mount>/login`, without slashes at its ends. Undefined if it is not a
 * valid path, or would lead elsewhere (`..`).
 */
export function parseMountPath(text: string): string | undefined {
  // Only the path of a request begins with /v1/.
  const mount = trimSlashes(text.replace(/^\/v1\/(?=.)/, ''));
  const segments = mount.split('/');
  const good = segments.every((one) => SEGMENT.test(one) && one !== '.' && one !== '..');
  return good ? mount : undefined;
}

/** The same for a path that may begin with `auth/`, as in `vault auth list` and in requests. */
export function parseAuthMount(text: string): string | undefined {
  return parseMountPath(text.replace(/^\/*(?:v1\/)?auth\//, ''));
}

/** Vault ignores slashes at the ends of a namespace, and `root` is the one without a name. */
export function namespacePath(namespace: string): string {
  return trimSlashes(namespace).replace(/^root$/, '');
}
