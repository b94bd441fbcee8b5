/**
 * How the doctor reads a controller's status from another pod. Any pod can reach the health port, and a status has
 * paths and names, so the request and the response are encrypted with a key that the leader puts into its Lease.
 * RBAC thus decides who can ask (docs/adr/0041-doctor-asks-the-controllers.md).
 */
import { createCipheriv, createDecipheriv, hash, randomBytes } from 'node:crypto';
import { type GetTextOptions, getText } from '../../shared/base/get-text.ts';
import { plainTextAnswer, type Routes } from '../../shared/telemetry/http-server.ts';
import type { ReadStatus } from './server.ts';
import type { Status } from './status.ts';

const PATH = '/status';
const CIPHER = 'aes-256-gcm';
const IV_BYTES = 12;
const TAG_BYTES = 16;

export function newStatusKey(): string {
  return randomBytes(32).toString('base64url');
}

/** @param currentKey the key that this controller has last seen in the Lease */
export function encryptedStatusRoute(
  read: ReadStatus,
  currentKey: () => string | undefined,
): Routes {
  return {
    async [PATH](query) {
      const [key, request] = [currentKey(), query.get('request') ?? ''];
      const filter = key && decrypt(key, request, PATH);
      if (!key || filter === undefined) return plainTextAnswer(403, 'forbidden\n');
      return plainTextAnswer(200, encrypt(key, JSON.stringify(await read(filter)), request));
    },
  };
}

const REFUSALS: Readonly<Record<number, string>> = {
  403: 'it does not accept the key in the Lease',
  404: 'its version does not serve the status to the doctor',
};

/**
 * @param address of a controller's health port
 * @throws Error that says why there is no status
 */
export async function readEncryptedStatus(
  address: string,
  key: string,
  filter: string,
  options: GetTextOptions,
): Promise<Status> {
  const request = encrypt(key, filter, PATH);
  const url = `http://${address}${PATH}?request=${request}`;
  const { status, text } = await getText(url, { ...options, mostBytes: 12_000_000 });
  const json = decrypt(key, text, request);
  if (json !== undefined) return JSON.parse(json);
  throw new Error(REFUSALS[status] ?? `its response is not a status (HTTP ${status})`);
}

/** @param context binds a response to its request, so that an old response can't pass for a new one */
function encrypt(key: string, text: string, context: string): string {
  const iv = randomBytes(IV_BYTES);
  const cipher = createCipheriv(CIPHER, bytesOf(key), iv).setAAD(Buffer.from(context));
  const body = [cipher.update(text, 'utf8'), cipher.final()];
  return Buffer.concat([iv, cipher.getAuthTag(), ...body]).toString('base64url');
}

/** Returns undefined unless the message was encrypted with this key and context. */
function decrypt(key: string, message: string, context: string): string | undefined {
  const bytes = Buffer.from(message, 'base64url');
  const bodyAt = IV_BYTES + TAG_BYTES;
  if (bytes.length < bodyAt) return undefined;
  const decipher = createDecipheriv(CIPHER, bytesOf(key), bytes.subarray(0, IV_BYTES));
  decipher.setAAD(Buffer.from(context)).setAuthTag(bytes.subarray(IV_BYTES, bodyAt));
  try {
    return Buffer.concat([decipher.update(bytes.subarray(bodyAt)), decipher.final()]).toString();
  } catch {
    return undefined;
  }
}

/** People can edit the Lease, so the key can have any length. */
function bytesOf(key: string): Buffer {
  return hash('sha256', key, 'buffer');
}
