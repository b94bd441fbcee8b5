import { createServer } from 'node:net';
import {
  MAX_REVERSE_CONNECTIONS,
  type ReverseConnections,
} from '../../controller/delivery/reverse-connections.ts';
import { messageOf } from '../../shared/base/errors.ts';
import { listenOn } from '../../shared/telemetry/http-server.ts';
import { DEFAULT_REVERSE_PORT } from '../../shared/wire/push.ts';
import type { ControllerContext } from './context.ts';

/**
 * Accepts the pods' reverse connections. A standby holds them too, so that it can push as soon as it leads.
 * @throws ListenError, unless the port is the default
 */
export async function serveReversePort(
  { settings, logger }: ControllerContext,
  connections: ReverseConnections,
): Promise<Disposable | undefined> {
  const port = settings.namespaceRoles?.reversePort;
  if (!port) return undefined;
  const server = createServer({ noDelay: true }, (socket) => connections.add(socket));
  try {
    const endpoint = { port, portKey: 'namespaceRoles.reversePort' };
    await listenOn(server, endpoint, MAX_REVERSE_CONNECTIONS);
  } catch (error) {
    // Nobody has chosen the default, and most pods don't need it, so it is no reason to stop all deliveries.
    if (port !== DEFAULT_REVERSE_PORT) throw error;
    const effect = 'pods that deny incoming connections get no credential from this controller';
    logger.warn({}, `${effect}: ${messageOf(error)}`);
    return undefined;
  }
  server.on('error', (error) => logger.warn({ error }, 'could not accept a connection from a pod'));
  return { [Symbol.dispose]: () => server.close() };
}
