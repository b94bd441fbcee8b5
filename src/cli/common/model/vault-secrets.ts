/** Recognizes the VaultSecrets in manifests, which the API server hasn't validated yet. */
import { type Fields, fields, text } from '../../../shared/base/json.ts';
import { VAULT_SECRET } from '../../../shared/wire/vault-secret.ts';
import type { Index } from './scope.ts';

/** Also true with a typo in its kind or apiVersion. Other projects have a kind of the same name, in their own API groups. */
export function isVaultSecret({ apiVersion, kind, spec }: Fields): boolean {
  const version = text(apiVersion) ?? '';
  if (/boostport/i.test(version)) return /vault|secret/i.test(text(kind) ?? '');
  return kind === VAULT_SECRET.kind && !version.includes('.') && spec !== undefined;
}

export function secretNameOf({ metadata, spec }: Fields): string {
  return text(fields(spec)['name']) ?? text(fields(metadata)['name']) ?? '';
}

/** The key is `NAMESPACE/NAME` of the Secret that a VaultSecret describes. */
export const bySecret: Index = (object, namespace) =>
  isVaultSecret(object) ? [`${namespace}/${secretNameOf(object)}`] : [];
