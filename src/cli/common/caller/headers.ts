/** Reads VAULT_HEADERS, with which Vault's CLI gets past a gateway. */
import { Secret } from '../../../shared/base/secret.ts';
import { InputError } from '../manifests/input-error.ts';
import type { Server } from './server.ts';

export const HEADERS_EXAMPLE = `a JSON object such as '{"X-Gateway-Key": "VALUE"}'`;

/** A token of RFC 9110. */
const NAME = /^[\w!#$%&'*+.^`|~-]+$/;
const VALUE = /^[\t -~]*$/;
/** Go's HTTP client ignores these, so Vault's CLI does too. */
const IGNORED = ['host', 'content-length', 'transfer-encoding', 'trailer'];

/**
 * Returns the headers by their names in lower case.
 * @throws InputError that quotes nothing of the variable, because even a name may be a misplaced credential
 */
export function readHeaders(server: Server): Map<string, Secret> {
  const invalid = (problem: string) => new InputError(`${server.nameOf('HEADERS')} ${problem}`);
  const given = parsed(server.get('HEADERS') ?? '{}');
  if (typeof given !== 'object' || Array.isArray(given))
    throw invalid(`must be ${HEADERS_EXAMPLE}`);
  const headers = new Map<string, Secret>();
  for (const [written, value] of Object.entries(given ?? {})) {
    const name = written.toLowerCase();
    if (!NAME.test(written))
      throw invalid(`has a key that is not a header's name. It must be ${HEADERS_EXAMPLE}`);
    if (name.startsWith('x-vault-'))
      throw invalid(
        'has a name that starts with X-Vault-, which Vault reserves: remove that header',
      );
    if (typeof value !== 'string') throw invalid('has a value that is not a string: quote it');
    if (!VALUE.test(value))
      throw invalid(
        'has a value with a line break or a character outside ASCII: remove that character',
      );
    if (IGNORED.includes(name)) continue;
    // Names that differ only in case are one header with two values.
    const earlier = headers.get(name)?.reveal();
    headers.set(name, new Secret(earlier === undefined ? value : `${earlier}, ${value}`));
  }
  return headers;
}

/** The parser's message would quote the text. */
function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
