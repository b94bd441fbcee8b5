import { hkdfSync, type KeyObject } from 'node:crypto';
import { connect, createServer, type TLSSocket } from 'node:tls';
import type { ClusterName } from '../raft-messages.ts';
import { connected, requireHostPort, SOCKET_OPTIONS, type Streams } from './streams.ts';

/** The first key is used to connect. All of them are accepted from others. */
export type PskKeyring = readonly [KeyObject, ...KeyObject[]];

/** TLS 1.3 combines the pre-shared key with a new key exchange, so recorded traffic stays secret. */
const VERSION = { minVersion: 'TLSv1.3', maxVersion: 'TLSv1.3' } as const;
/** The longest time for a handshake. */
const HANDSHAKE_MS = 3_000;
/** Sessions are short, so that none outlives its key. */
const SESSION_SECONDS = 1;

/**
 * Connections over TLS with a pre-shared key and without certificates. The handshake fails unless both ends have a
 * common key and belong to the same cluster.
 * @param keyring is called for each connection, so that keys can be rotated
 */
export function pskStreams(keyring: () => PskKeyring, cluster: ClusterName): Streams {
  return {
    async dial(address, signal) {
      const socket = connect({
        ...requireHostPort(address),
        ...SOCKET_OPTIONS,
        ...VERSION,
        pskCallback: () => pskOf(keyring()[0], cluster),
        checkServerIdentity: () =>
          new Error('it presented a certificate instead of the shared key'),
      });
      const stream = await connected(socket, 'secureConnect', signal);
      return requirePsk(stream);
    },
    server({ onStream, onStranger }) {
      const server = createServer(
        {
          ...SOCKET_OPTIONS,
          ...VERSION,
          handshakeTimeout: HANDSHAKE_MS,
          sessionTimeout: SESSION_SECONDS,
          pskCallback: (_socket, identity) => pskNamed(keyring(), cluster, identity),
        },
        onStream,
      );
      return server.on('tlsClientError', (error, socket) => {
        socket.destroy();
        if (!hasLeft(error)) onStranger(error);
      });
    },
  };
}

function pskNamed(keyring: PskKeyring, cluster: ClusterName, identity: string): Buffer | null {
  const psks = keyring.map((key) => pskOf(key, cluster));
  return psks.find((psk) => psk.identity === identity)?.psk ?? null;
}

/** Whether the other end closed the connection during the handshake, which says nothing about its key. */
function hasLeft(error: NodeJS.ErrnoException): boolean {
  return error.code === 'ECONNRESET';
}

/** TLS allows a server to ignore the key and present a certificate instead. That is refused. */
function requirePsk(socket: TLSSocket): TLSSocket {
  if (socket.getPeerX509Certificate() === undefined) return socket;
  socket.destroy();
  throw new Error('it presented a certificate instead of the shared key');
}

/** A pre-shared key for TLS, and its name. */
interface Psk {
  readonly identity: string;
  readonly psk: Buffer;
}

const PSK_BYTES = 32;
const IDENTITY_BYTES = 16;

/**
 * Derives the key of Raft's connections from a key of the cluster (HKDF, RFC 5869). Gossip encrypts with the cluster's
 * key itself, so a leak of one does not expose the other. The identity is sent unencrypted, and reveals nothing about
 * the key.
 */
export function pskOf(key: KeyObject, { id, epoch }: ClusterName): Psk {
  const of = `${id} ${epoch}`;
  return {
    identity: derived(key, `kubernetes-vault raft identity ${of}`, IDENTITY_BYTES).toString('hex'),
    psk: derived(key, `kubernetes-vault raft TLS-PSK ${of}`, PSK_BYTES),
  };
}

function derived(key: KeyObject, purpose: string, bytes: number): Buffer {
  return Buffer.from(hkdfSync('sha256', key, Buffer.alloc(0), purpose, bytes));
}
