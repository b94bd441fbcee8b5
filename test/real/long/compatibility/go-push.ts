import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import { hostPort } from '../../../../src/shared/base/ip.ts';
import type { OpenBao } from '../../../support/real/openbao.ts';

/** The original's init containers listen there, although its manifests do not say so. */
export const OLD_PORT = 50_000;

/** The push of an original controller. `creationTime` is as in Vault's answer, and the CAs are PEM. */
export interface GoPush {
  readonly token: string;
  readonly creationTime: string;
  readonly ttl: number;
  readonly vaultAddr: string;
  readonly vaultCas?: string | undefined;
}

/** Mints a wrapped secret_id for the sample app. */
export async function mintAsGo(vault: OpenBao, ownToken = vault.rootToken): Promise<GoPush> {
  type Minted = { wrap_info: { token: string; creation_time: string; ttl: number } };
  const headers = { 'x-vault-wrap-ttl': '60s', 'x-vault-token': ownToken };
  const path = 'auth/approle/role/sample-app/secret-id';
  const { wrap_info } = await vault.request<Minted>('POST', path, {}, headers);
  const { token, creation_time: creationTime, ttl } = wrap_info;
  return { token, creationTime, ttl, vaultAddr: vault.addr };
}

/**
 * The JSON of the original's struct in Go: these names in this order, fractions of a second without zeros at
 * the end, bytes in base64, missing bytes as null, and characters of HTML escaped.
 */
export function goJson({ token, creationTime, ttl, vaultAddr, vaultCas }: GoPush): string {
  const fields = {
    token,
    creationTime: creationTime.replace(/\.\d+/, (fraction) => fraction.replace(/\.?0+$/, '')),
    ttl,
    vaultAddr,
    vaultCAs: vaultCas === undefined ? null : Buffer.from(vaultCas).toString('base64'),
  };
  return JSON.stringify(fields).replace(
    /[<>&]/g,
    (markup) => `\\u00${markup.charCodeAt(0).toString(16)}`,
  );
}

/**
 * Pushes the same bytes as Go's client: HTTP/1.1 on a connection without ALPN and without a server name,
 * which it would reuse. No certificate is verified. Returns the whole answer.
 */
export async function pushAsGo(ip: string, port: number, push: GoPush): Promise<string> {
  const body = goJson(push);
  const head = [
    'POST / HTTP/1.1',
    `Host: ${hostPort(ip, port)}`,
    'User-Agent: Go-http-client/1.1',
    `Content-Length: ${Buffer.byteLength(body)}`,
    'Content-Type: application/json',
    'Accept-Encoding: gzip',
  ];
  const socket = connect({ host: ip, port, rejectUnauthorized: false });
  socket.write(`${head.join('\r\n')}\r\n\r\n${body}`);
  return await text(socket);
}
