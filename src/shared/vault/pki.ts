import { X509Certificate } from 'node:crypto';
import { messageOf } from '../base/errors.ts';
import { type KeyPair, parseCertificates } from '../base/pem.ts';
import { Secret } from '../base/secret.ts';
import { ask, type VaultClient } from './client/vault-client.ts';
import { RetryableVaultError } from './client/vault-error.ts';

export interface CertificateRequest {
  /** Where the PKI engine is mounted, and its role. */
  readonly mount: string;
  readonly role: string;
  readonly commonName: string;
  /** DNS names besides the common name. */
  readonly altNames: readonly string[];
  readonly ipSans: readonly string[];
}

/**
 * Has Vault make a key and its certificate.
 * Vault API: PKI, "Generate certificate and key".
 * @throws VaultError: `rejected` for names that the role does not allow
 */
export async function issueCertificate(
  client: VaultClient,
  { mount, role, commonName, altNames, ipSans }: CertificateRequest,
): Promise<KeyPair> {
  const name = `issue a certificate from ${mount}/issue/${role}`;
  const body = { common_name: commonName, alt_names: altNames.join(), ip_sans: ipSans.join() };
  const request = { name, method: 'POST', path: `${mount}/issue/${role}`, body } as const;
  const data = (await ask(client, request)).object('data');
  const between = data.values['ca_chain'] === undefined ? [] : data.texts('ca_chain');
  return {
    chain: `${[data.text('certificate'), ...between].map((pem) => pem.trim()).join('\n')}\n`,
    key: new Secret(data.text('private_key')),
  };
}

/**
 * The CA certificate (PEM) of a PKI mount. Reading it takes no token.
 * Vault API: PKI, "Read issuer certificate", `<mount>/cert/ca`.
 * @throws VaultError: `malformed` if it is not a CA certificate
 */
export async function readCaCertificate(client: VaultClient, mount: string): Promise<string> {
  const name = `read the CA certificate of ${mount}`;
  const request = { name, method: 'GET', path: `${mount}/cert/ca`, token: 'none' } as const;
  const data = (await ask(client, request)).object('data');
  return requireCa(name, data.text('certificate'));
}

function requireCa(name: string, text: string): string {
  let certificates: string[];
  try {
    certificates = parseCertificates(text);
  } catch (error) {
    throw new RetryableVaultError('malformed', name, `data.certificate ${messageOf(error)}`);
  }
  if (certificates.every((pem) => new X509Certificate(pem).ca)) return certificates.join('\n');
  const detail = 'data.certificate is not a CA certificate (CA:TRUE)';
  throw new RetryableVaultError('malformed', name, detail);
}
