import type { Secret } from '../../src/shared/base/secret.ts';
import { encodeBody, type VaultRequest } from '../../src/shared/vault/client/vault-client.ts';
import type { SimRequest } from '../embedded/exchange.ts';

/** A request to an embedded server, without a network. */
export function simRequest(
  method: string,
  url: string,
  more: { body?: unknown; headers?: Readonly<Record<string, string>> } = {},
): SimRequest {
  const body = more.body === undefined ? '' : JSON.stringify(more.body);
  return { method, url, headers: more.headers ?? {}, body, peer: '127.0.0.1' };
}

export function vaultRequest(request: VaultRequest, token: Secret | undefined): SimRequest {
  const { method, path, body, wrappingTtlSeconds: ttl } = request;
  const headers = {
    ...(token && { 'x-vault-token': token.reveal() }),
    ...(ttl && { 'x-vault-wrap-ttl': `${ttl}s` }),
  };
  return { ...simRequest(method, `/v1/${path}`, { headers }), body: body ? encodeBody(body) : '' };
}
