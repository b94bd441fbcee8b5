import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SeenCertificate } from '../../../../src/doctor/net/certificate.ts';
import type { TlsProbe } from '../../../../src/doctor/net/probe.ts';
import { checkPort } from '../../../../src/doctor/pods/port.ts';
import { inShort } from '../../../support/doctor/findings.ts';

function shown(change: Partial<SeenCertificate>): TlsProbe {
  const certificate = { untrusted: 'x', notBefore: 0, notAfter: 1, names: 'DNS:mesh' };
  return {
    kind: 'connected',
    certificate: { ...certificate, selfSigned: true, isFor: () => true, ...change },
  };
}

const failing = (
  kind: 'no-connection' | 'no-tls',
  problem: 'refused' | 'timeout' | 'reset' | 'not-tls',
): TlsProbe => ({
  kind,
  problem,
  detail: 'w',
});

const PORTS: readonly [what: string, TlsProbe, says: RegExp][] = [
  [
    'our init container',
    shown({}),
    /^ok pod\.port: kubernetes-vault-init answers at 10\.0\.0\.1:50000$/,
  ],
  [
    'a certificate of another CA',
    shown({ selfSigned: false }),
    /^failed .* something else uses TLS at .* issued by a CA, for DNS:mesh/,
  ],
  [
    'a certificate for another address',
    shown({ isFor: () => false }),
    /^failed .* something else uses TLS at .* self-signed/,
  ],
  [
    'no one',
    failing('no-connection', 'refused'),
    /^failed .* refuses connections \(w\) → check its log/,
  ],
  [
    'no answer',
    failing('no-connection', 'timeout'),
    /^failed .* does not answer at all \(w\) → check network policies/,
  ],
  [
    'a server that disconnects',
    failing('no-tls', 'reset'),
    /^failed .* accepts connections, but closes them \(w\) → check service meshes/,
  ],
  [
    'another protocol than TLS',
    failing('no-tls', 'not-tls'),
    /^failed .* the TLS handshake fails .* → point the annotations at/,
  ],
  ['a silent server', failing('no-tls', 'timeout'), /^failed .* the TLS handshake fails/],
];

for (const [what, probe, says] of PORTS) {
  test(`S13 a port with ${what}: ${says.source}`, () => {
    assert.match(inShort(checkPort({ ip: '10.0.0.1', port: 50_000, probe }, true)), says);
  });
}

test('from a laptop, an unreachable port is no failure', () => {
  const probe = failing('no-connection', 'timeout');
  const told = inShort(checkPort({ ip: 'fd00::1', port: 50_000, probe }, false));
  assert.match(
    told,
    /^warning pod\.port: from here, \[fd00::1\]:50000 does not answer.* → if the controller cannot/,
  );
});
