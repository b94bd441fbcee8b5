/** Just enough of PostgreSQL's protocol for one login and one query. It also runs in a pod, so it imports only from Node.js. */
import { createHmac, hash, pbkdf2Sync, randomBytes } from 'node:crypto';
import { connect, type Socket } from 'node:net';

export interface Connection {
  readonly host: string;
  readonly port: number;
  readonly username: string;
  readonly password: string;
}

const PROTOCOL = 0x3_0000;
const SASL = { start: 10, challenge: 11 };

/**
 * Logs in with SCRAM on a new connection, and returns the first column of the query's first row.
 * @throws Error with PostgreSQL's message
 */
export async function queryOnce(to: Connection, sql: string): Promise<string> {
  const socket = connect(to.port, to.host);
  const send = (type: string, ...parts: readonly (string | Buffer)[]) => {
    const body = Buffer.concat(parts.map((part) => Buffer.from(part)));
    socket.write(Buffer.concat([Buffer.from(type), int32(body.length + 4), body]));
  };
  const hello = `n=,r=${randomBytes(18).toString('base64')}`;
  send('', int32(PROTOCOL), `user\0${to.username}\0database\0postgres\0\0`);
  let value: string | undefined;
  for await (const { type, body } of messagesOf(socket)) {
    const step = type === 'R' ? body.readInt32BE() : undefined;
    if (type === 'E') throw new Error(/\0M([^\0]*)/.exec(String(body))?.[1]);
    if (step === SASL.start) send('p', 'SCRAM-SHA-256\0', int32(hello.length + 3), `n,,${hello}`);
    if (step === SASL.challenge) send('p', proofOf(to.password, hello, String(body.subarray(4))));
    // A row starts with its number of columns, and the length of the first one.
    if (type === 'D') value ??= body.toString('utf8', 6, 6 + body.readInt32BE(2));
    if (type === 'Z' && value !== undefined) return value;
    if (type === 'Z') send('Q', `${sql}\0`);
  }
  throw new Error('PostgreSQL has closed the connection');
}

/** The socket is closed when the caller stops reading. */
async function* messagesOf(socket: Socket) {
  let rest = Buffer.alloc(0);
  for await (const chunk of socket) {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= 5 && rest.length > rest.readInt32BE(1)) {
      const end = 1 + rest.readInt32BE(1);
      yield { type: rest.toString('ascii', 0, 1), body: rest.subarray(5, end) };
      rest = rest.subarray(end);
    }
  }
}

/** The client's final message of RFC 5802. */
function proofOf(password: string, hello: string, challenge: string): string {
  const [nonce, salt = '', rounds] = challenge.split(',').map((field) => field.slice(2));
  const salted = pbkdf2Sync(password, Buffer.from(salt, 'base64'), Number(rounds), 32, 'sha256');
  const key = createHmac('sha256', salted).update('Client Key').digest();
  const final = `c=biws,r=${nonce}`;
  const signature = createHmac('sha256', hash('sha256', key, 'buffer'))
    .update(`${hello},${challenge},${final}`)
    .digest();
  const proof = Buffer.from(key.map((byte, at) => byte ^ signature.readUInt8(at)));
  return `${final},p=${proof.toString('base64')}`;
}

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}
