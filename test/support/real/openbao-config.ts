import { hostPort } from '../../../src/shared/base/ip.ts';
import type { ScratchFolder } from './scratch-folder.ts';

/** The name of the audit device's file. */
export const AUDIT_FILE = 'audit.log';
/** The path of the audit device below `sys/audit/`. */
export const AUDIT_DEVICE = 'requests';

/** The first is OpenBao's, and the second Vault's. Each ignores the other. */
const RAISED_JSON_LIMITS = {
  max_request_json_strings: 3_000,
  max_json_string_value_length: 2 ** 21,
};

/** The settings in OpenBao's configuration file. */
export interface OpenBaoSetup {
  readonly address: string;
  readonly port: number;
  readonly clusterPort: number;
  /** Where the other nodes connect to, if that is not `clusterPort`. */
  readonly clusterProxyPort: number | undefined;
  /** With `tls`: requires client certificates of the test's CA. */
  readonly strictPort: number;
  /** Each listener has a cluster port. By default it is the next port, which another test may have reserved. */
  readonly strictClusterPort: number;
  readonly addr: string;
  readonly storage: 'inmem' | 'raft';
  readonly tls: boolean;
  readonly audit: boolean;
  readonly isPatient: boolean;
  readonly hasRaisedLimits: boolean;
}

/** The text of the configuration file. The certificate and the data are in `folder`. */
export function openBaoConfig(setup: OpenBaoSetup, folder: ScratchFolder): string {
  const cluster = hostPort(setup.address, setup.clusterPort);
  const tls = setup.tls
    ? { tls_cert_file: folder.file('tls.crt'), tls_key_file: folder.file('tls.key') }
    : { tls_disable: true };
  const strict = {
    ...tls,
    address: hostPort(setup.address, setup.strictPort),
    cluster_address: hostPort(setup.address, setup.strictClusterPort),
    tls_client_ca_file: folder.file('ca.crt'),
    tls_require_and_verify_client_cert: true,
  };
  const listener = { ...tls, ...(setup.hasRaisedLimits && RAISED_JSON_LIMITS) };
  return JSON.stringify({
    storage: { [setup.storage]: setup.storage === 'raft' ? raft(setup, folder) : {} },
    listener: [
      {
        tcp: {
          address: hostPort(setup.address, setup.port),
          cluster_address: cluster,
          ...listener,
        },
      },
      ...(setup.tls ? [{ tcp: strict }] : []),
    ],
    // Vault 1.20 and later refuse raft storage unless this is set. OpenBao never locks memory.
    disable_mlock: true,
    api_addr: setup.addr,
    cluster_addr: `https://${hostPort(setup.address, setup.clusterProxyPort ?? setup.clusterPort)}`,
    ...(setup.audit ? { audit: [{ file: { [AUDIT_DEVICE]: auditDevice(folder) } }] } : {}),
  });
}

/**
 * Writes each request and answer, with hashed secrets: https://openbao.org/docs/configuration/audit. The
 * description is required, because the parser would otherwise take `options` for the device's name.
 */
export function auditDevice(folder: ScratchFolder) {
  const options = { file_path: folder.file(AUDIT_FILE) };
  return { description: 'who asked for what', options };
}

/** The smallest multiplier gives the fastest election, but the leader then steps down after half a second without a quorum. */
function raft({ port, isPatient, hasRaisedLimits }: OpenBaoSetup, folder: ScratchFolder) {
  const multiplier = isPatient ? 10 : 1;
  return {
    path: folder.file('data'),
    node_id: `node-${port}`,
    performance_multiplier: multiplier,
    ...(hasRaisedLimits && { max_entry_size: String(2 ** 21) }),
  };
}
