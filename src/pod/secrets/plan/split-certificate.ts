/**
 * Only identical requests are sent to Vault once. So if `ttl=24h` is on the line of tls.crt and not on that of tls.key,
 * Vault issues two certificates, and the app gets one with the other's key.
 */
import { sanitize } from '../../../shared/base/sanitize.ts';
import { requestKey, type SecretRequest } from '../read/request.ts';
import { type NamedField, namedFields } from '../template/named-fields.ts';
import type { PlannedFile } from './planned-file.ts';

/** A certificate or a private key, in a file that lacks the other. */
interface Half {
  readonly file: string;
  readonly request: SecretRequest;
  readonly isKey: boolean;
}

/** The names in Vault's answer, with or without the slash of a JSON pointer, and in the result of `pkiCert`. */
const CERTIFICATE = /^(?:\/?certificate|\/?full_chain|Cert)$/;
const PRIVATE_KEY = /^(?:\/?private_key|Key)$/;

/** Says which certificate and private key can't match, because one path issues them with different arguments. */
export function splitCertificate(files: readonly PlannedFile[]): string | undefined {
  const halves = files.flatMap(halvesIn);
  const unpaired = [...Map.groupBy(halves, ({ request }) => requestKey(request)).values()]
    .filter((group) => new Set(group.map(({ isKey }) => isKey)).size === 1)
    .flat();
  const keysByPath = Map.groupBy(
    unpaired.filter(({ isKey }) => isKey),
    ({ request }) => request.path,
  );
  for (const { file, request } of unpaired.filter(({ isKey }) => !isKey)) {
    const key = keysByPath.get(request.path)?.[0];
    if (key === undefined) continue;
    const pair = `the certificate in ${sanitize(file)} wouldn't match the key in ${sanitize(key.file)}`;
    return `${pair}, because their arguments for ${sanitize(request.path)} differ: give both the same arguments`;
  }
  return undefined;
}

function halvesIn({ path: file, source }: PlannedFile): Half[] {
  if (source.kind === 'volume') return source.files.flatMap(halvesIn);
  if (source.kind === 'variables') return source.variables.flatMap(halvesIn);
  if (source.kind === 'template') return halvesAmong(file, namedFields(source.template));
  const { request, field, only = [] } = source;
  const fields = (field === undefined ? only : [field]).map((name) => ({ request, name }));
  return halvesAmong(file, fields);
}

function halvesAmong(file: string, fields: readonly NamedField[]): Half[] {
  const issued = fields.filter(({ request }) => request.args !== undefined);
  // A long request can have many fields, so its key is computed only once.
  const byCall = Map.groupBy(issued, ({ request }) => request);
  return [...Map.groupBy(byCall, ([request]) => requestKey(request)).values()].flatMap((calls) => {
    const group = calls.flatMap(([, named]) => named);
    const certificate = group.find(({ name }) => CERTIFICATE.test(name));
    const key = group.find(({ name }) => PRIVATE_KEY.test(name));
    const half = certificate && key ? undefined : (certificate ?? key);
    return half ? [{ file, request: half.request, isKey: half === key }] : [];
  });
}
