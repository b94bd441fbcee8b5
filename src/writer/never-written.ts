/** What is plainly broken is never written, so that it can't replace a value that works. Each check throws an InitError. */
import { fieldsOf, kvVersionOf, type SecretAnswer } from '../pod/secrets/read/answer.ts';
import { isGenerated, isOwnToken } from '../pod/secrets/read/lifetime.ts';
import { EngineChangedError } from '../pod/secrets/read/read-errors.ts';
import type { OutputSource } from '../pod/secrets/write/outputs.ts';
import { checkPrivateKey, UnfitKeyError } from '../shared/base/pem.ts';
import { sanitize } from '../shared/base/sanitize.ts';
import { unusable } from './entry-error.ts';
import type { Entry } from './list.ts';
import type { SecretData } from './live-secret.ts';

/** A Secret outlives the writer's pod, so its values must too. */
export function requireLasting(answer: SecretAnswer): void {
  const { lifetime, request } = answer;
  const path = sanitize(request.path);
  // Each new writer replaces the token of the last one at once.
  if (lifetime.kind === 'leased' && !isOwnToken(answer)) {
    throw unusable(
      'leased',
      `${path} has a lease, which would end with this pod: give the app the annotation vault-as-secret instead`,
    );
  }
  if (lifetime.kind === 'lasting' && request.args === undefined && isGenerated(answer)) {
    throw unusable(
      'generated',
      `${path} would give each new pod another value: store one in a KV secret instead`,
    );
  }
}

/**
 * A template with `range` or `if` doesn't fail when a KV secret is emptied, or when an upgrade of its engine moves the
 * fields to `.Data.data`.
 * @param kvVersions for each path in a template, the version of the engine that first answered. This adds to it.
 */
export function requireIntact(
  { request: { path }, answer, inTemplate }: OutputSource,
  kvVersions: Map<string, number>,
): void {
  const version = answer && kvVersionOf(answer);
  if (answer === undefined || version === undefined) return;
  if (Object.keys(fieldsOf(answer)).length === 0)
    throw unusable('no-fields', `${sanitize(path)} has no fields: add them in Vault`);
  if (!inTemplate) return;
  if (version !== (kvVersions.get(path) ?? version))
    throw new EngineChangedError(path, `is now KV version ${version}`);
  kvVersions.set(path, version);
}

/** The API server only checks that a TLS Secret has both keys. */
export function requireKeyPair({ type, constants }: Entry, data: SecretData): void {
  const [certificate, key] = ['tls.crt', 'tls.key'].map((name) =>
    // A constant is a placeholder, such as the empty key beside a CA's certificate.
    name in constants || data[name] === undefined ? undefined : atob(data[name]),
  );
  if (certificate === undefined || key === undefined) return;
  try {
    checkPrivateKey(key, certificate);
  } catch (error) {
    const isKey = error instanceof UnfitKeyError;
    const problem = isKey ? `tls.key ${error.message}` : 'tls.crt holds no PEM certificate';
    if (isKey && error.cause === undefined)
      throw unusable(
        'key-mismatch',
        `${problem}: correct the pair, with the server's certificate before its CAs`,
      );
    // A Secret of another type may hold other formats.
    if (type === 'kubernetes.io/tls')
      throw unusable(
        'not-pem',
        `${problem}: store it as PEM, or list it below binaryKeys if it is in base64`,
        isKey ? 'tls.key' : 'tls.crt',
      );
  }
}
