import type { Socket } from 'node:net';
import { type ByteBudget, byteBudget } from '../../../../shared/base/byte-budget.ts';
import type { Clock } from '../../../../shared/base/clock.ts';
import type { StreamDecoder } from '../wire/stream-decoder.ts';
import type { StreamMessage } from '../wire/stream-messages.ts';
import { GossipWireError } from '../wire/wire-error.ts';
import { StreamError } from './node-deps.ts';

/** Room for two messages of the largest size. The state of 20 controllers takes some kilobytes. */
const MAX_BYTES_WAITING = 8 * 1024 * 1024;

export function streamBudget(): ByteBudget<Socket> {
  const refusal = () => new GossipWireError('too-large', 'too much data is waiting on all streams');
  return byteBudget(MAX_BYTES_WAITING, refusal);
}

/** Closes `socket` after `ms`, in any case. */
export function closeAfter(socket: Socket, clock: Clock, ms: number): void {
  const cancel = clock.callAt(clock.now() + ms, () =>
    socket.destroy(new StreamError('late', `no complete message within ${ms} ms`)),
  );
  socket.once('close', cancel);
}

/**
 * Reads the one message that the other end sends. Undefined: it closed the stream without one. Bytes after the message
 * are dropped.
 * @throws GossipWireError, StreamError, or the socket's error
 */
export function readMessage(
  socket: Socket,
  decoder: StreamDecoder,
  budget: ByteBudget<Socket>,
): Promise<StreamMessage | undefined> {
  return new Promise<StreamMessage | undefined>((resolve, reject) => {
    let isDecided = false;
    const decide = (act: () => void) => {
      isDecided = true;
      budget.release(socket);
      act();
    };
    socket.on('data', (chunk: Buffer) => {
      if (isDecided) return;
      budget.spend(socket, chunk.length);
      try {
        const message = decoder.push(chunk);
        if (message !== undefined) decide(() => resolve(message));
      } catch (error) {
        decide(() => reject(error as Error));
      }
    });
    socket.on('error', (error) => decide(() => reject(error)));
    socket.once('close', () => {
      if (socket.bytesRead === 0) return decide(() => resolve(undefined));
      decide(() => reject(new StreamError('cut', 'the stream ended within the message')));
    });
  });
}
