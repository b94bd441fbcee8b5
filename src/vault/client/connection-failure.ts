import { CONNECTION_REMEDY, failedConnection } from '../../base/connection-problem.ts';
import { codeOf } from '../../base/errors.ts';
import { sanitize } from '../../base/sanitize.ts';

const OTHER_CA =
  'was not issued by a CA that is trusted here; check the CA certificates, and that Vault sends its intermediate certificates';

/** Node's codes for a certificate that does not verify, or is not the host's. */
const CERTIFICATE_PROBLEMS: Readonly<Record<string, string>> = {
  CERT_CHAIN_TOO_LONG: 'has too long a chain',
  CERT_HAS_EXPIRED: 'has expired, or its CA has; renew it',
  CERT_NOT_YET_VALID: 'is not valid yet; check the clocks of both sides',
  CERT_REJECTED: OTHER_CA,
  CERT_REVOKED: 'is revoked; renew it',
  CERT_SIGNATURE_FAILURE: OTHER_CA,
  CERT_UNTRUSTED: OTHER_CA,
  DEPTH_ZERO_SELF_SIGNED_CERT: 'is self-signed, and not among the CA certificates here; add it',
  ERR_TLS_CERT_ALTNAME_INVALID: 'is for other names',
  HOSTNAME_MISMATCH: 'is for other names',
  INVALID_CA: OTHER_CA,
  INVALID_PURPOSE: 'is not for servers (extended key usage)',
  PATH_LENGTH_EXCEEDED: OTHER_CA,
  SELF_SIGNED_CERT_IN_CHAIN: 'leads to a root that is not trusted here; check the CA certificates',
  UNABLE_TO_GET_ISSUER_CERT: OTHER_CA,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: OTHER_CA,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: OTHER_CA,
};

/** Whether a Node error means that a peer's certificate was not accepted. */
export function isUntrusted(error: unknown): boolean {
  return Object.hasOwn(CERTIFICATE_PROBLEMS, codeOf(error));
}

/**
 * Says in one line why there was no answer, and what to check.
 * @param address where the request was sent
 */
export function explainFailure(error: Error, address: string): string {
  const certificate = CERTIFICATE_PROBLEMS[codeOf(error)];
  if (certificate !== undefined) {
    return `the certificate of ${address} ${certificate}${namesOf(error)}`;
  }
  const { problem, detail } = failedConnection(error);
  return `${address}: ${detail}${problem === 'other' ? '' : `; ${CONNECTION_REMEDY[problem]}`}`;
}

/** The names of a certificate that is for another host. */
function namesOf(error: Error): string {
  if (!('cert' in error)) return '';
  const { subjectaltname = 'none' } = error.cert as { readonly subjectaltname?: string };
  return ` (${sanitize(subjectaltname)}); use an address that it names, or have it issued for this one`;
}
