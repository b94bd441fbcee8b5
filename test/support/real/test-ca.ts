import { KeyObject, randomBytes, type webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import { x509 } from '../x509.ts';

const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const hourMs = 60 * 60 * 1000;

/** A certificate and its private key, both in PEM. */
interface Certificate {
  readonly certPem: string;
  readonly keyPem: string;
}

/** The time in which a certificate is valid, in milliseconds from now. By default from an hour ago, for a day. */
export interface Validity {
  readonly now?: number;
  readonly fromMs?: number;
  readonly untilMs?: number;
}

/** A validity in days from now. */
export function days(from: number, until: number): Validity {
  return { fromMs: from * 24 * hourMs, untilMs: until * 24 * hourMs };
}

/** A CA for one test. */
export interface TestCa {
  readonly caPem: string;
  /** A certificate for servers and clients. `names` are DNS names and IP addresses. */
  issue(commonName: string, names: readonly string[], validity?: Validity): Promise<Certificate>;
  /** A CA whose own certificate this one has signed. */
  intermediate(commonName: string, validity?: Validity): Promise<TestCa>;
  /** Another certificate with this CA's name and key: self-signed, or signed by `parent`. */
  reissued(validity: Validity, parent?: TestCa): Promise<TestCa>;
  readonly issuer: Issuer;
}

interface Issuer {
  readonly subject: string;
  readonly signingKey: webcrypto.CryptoKey;
}

/** Creates a CA whose certificates are valid from an hour ago until a day from now. */
export function createTestCa(commonName = 'test CA', valid?: Validity): Promise<TestCa> {
  return createCa(commonName, undefined, valid);
}

async function createCa(
  commonName: string,
  parent?: Issuer,
  valid?: Validity,
  sameKeys?: webcrypto.CryptoKeyPair,
): Promise<TestCa> {
  const keys = sameKeys ?? (await crypto.subtle.generateKey(algorithm, true, ['sign', 'verify']));
  const subject = [{ CN: [commonName] }];
  const certificate = await x509.X509CertificateGenerator.create({
    ...validity(valid),
    subject,
    issuer: parent?.subject ?? subject,
    publicKey: keys.publicKey,
    signingKey: parent?.signingKey ?? keys.privateKey,
    signingAlgorithm: algorithm,
    extensions: [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(
        x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign,
        true,
      ),
    ],
  });
  const issuer = { subject: certificate.subject, signingKey: keys.privateKey };
  return {
    caPem: certificate.toString('pem'),
    issue: (name, names, when) => issue(issuer, name, names, when),
    intermediate: (name, when) => createCa(name, issuer, when),
    reissued: (when, by) => createCa(commonName, by?.issuer, when, keys),
    issuer,
  };
}

async function issue(
  issuer: Issuer,
  commonName: string,
  names: readonly string[],
  valid?: Validity,
): Promise<Certificate> {
  const keys = await crypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
  const certificate = await x509.X509CertificateGenerator.create({
    ...validity(valid),
    subject: [{ CN: [commonName] }],
    issuer: issuer.subject,
    publicKey: keys.publicKey,
    signingKey: issuer.signingKey,
    signingAlgorithm: algorithm,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([
        x509.ExtendedKeyUsage.serverAuth,
        x509.ExtendedKeyUsage.clientAuth,
      ]),
      new x509.SubjectAlternativeNameExtension(
        names.map((value) => ({ type: isIP(value) ? 'ip' : 'dns', value })),
      ),
    ],
  });
  const keyPem = KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' });
  return { certPem: certificate.toString('pem'), keyPem: String(keyPem) };
}

function validity({ now = Date.now(), fromMs = -hourMs, untilMs = 24 * hourMs }: Validity = {}) {
  const serialNumber = `01${randomBytes(15).toString('hex')}`;
  return { serialNumber, notBefore: new Date(now + fromMs), notAfter: new Date(now + untilMs) };
}
