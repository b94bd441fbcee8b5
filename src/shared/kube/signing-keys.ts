import { createPublicKey } from 'node:crypto';
import { elements, fields, text } from '../base/json.ts';
import type { KubeClient } from './api/kube-client.ts';

/**
 * The public keys that verify the cluster's service account tokens, as PEM. Every service account may read them.
 * @throws KubeError: `notFound` if the cluster's issuer is not an https URL
 */
export async function readSigningKeys(client: KubeClient): Promise<string[]> {
  const request = {
    name: "read the cluster's keys",
    path: '/openid/v1/jwks',
    accept: 'application/jwk-set+json',
  };
  return pemsOf(await client.json(request));
}

/**
 * The issuer of the cluster's service account tokens. Every service account may read it.
 * @throws KubeError
 */
export async function readIssuer(client: KubeClient): Promise<string | undefined> {
  const request = { name: "read the cluster's issuer", path: '/.well-known/openid-configuration' };
  return text(fields(await client.json(request))['issuer']);
}

/** The keys of a JSON Web Key Set. */
export function pemsOf(keySet: unknown): string[] {
  return elements(fields(keySet)['keys']).map((key) =>
    String(
      createPublicKey({ key: fields(key), format: 'jwk' }).export({ type: 'spki', format: 'pem' }),
    ).trim(),
  );
}
