/**
 * Runs in a pod, and knows nothing of Vault. It starts slowly, and then logs in to PostgreSQL anew for each request, so
 * that a user who has ended fails the next request. It answers with the names of its pod and its user.
 */
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { hostname } from 'node:os';
import { queryOnce } from './query.ts';

const { PGHOST = '', PGPORT, LOGIN_FILE, START_SECONDS, API_KEY } = process.env;
if (API_KEY === 'typo') process.exit(1);

async function answer(): Promise<string> {
  const { username, password } = LOGIN_FILE
    ? JSON.parse(readFileSync(LOGIN_FILE, 'utf8'))
    : process.env;
  const connection = { host: PGHOST, port: Number(PGPORT), username, password };
  return `${hostname()} ${await queryOnce(connection, 'SELECT session_user FROM orders')}`;
}

const server = createServer((request, response) => {
  if (request.url === '/ready') response.end();
  else {
    answer().then(
      (text) => response.end(text),
      (error: unknown) => response.writeHead(500).end(`${hostname()}: ${String(error)}`),
    );
  }
});
setTimeout(() => server.listen(8080), (Number(START_SECONDS) - process.uptime()) * 1_000);
process.on('SIGTERM', () => server.close(() => process.exit()));
