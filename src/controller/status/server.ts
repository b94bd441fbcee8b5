import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import { messageOf } from '../../shared/base/errors.ts';
import { SERVER_LIMITS, type TextAnswer, textHandler } from '../../shared/telemetry/http-server.ts';
import type { Headline } from './headline.ts';
import type { Status } from './status.ts';

/** @throws Error that says why there is no status, and what to do */
export type ReadStatus = (filter: string) => Promise<Status>;

/** The build puts `page/` into this file, beside the program. */
const SCRIPT = new URL('./kubernetes-vault.page.mjs', import.meta.url);

const PAGE = `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>kubernetes-vault</title>
<link rel="icon" href="data:,">
<script type="module" src="/page.js"></script>
<body><noscript>This page needs JavaScript. Without it, run kubernetes-vault status.</noscript>
`;

/** With Trusted Types, the browser refuses to turn any string into markup. */
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "connect-src 'self'",
  'img-src data:',
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
].join('; ');

/**
 * Serves the page and its data, in a controller or on a laptop. It has no login, so it must listen on loopback.
 * @param explain what the page shows first if `read` fails
 */
export function statusServer(
  read: ReadStatus,
  onFault: (error: unknown) => void,
  explain: (error: unknown) => Headline = noData,
): Server {
  const routes = {
    '/': () => ok('text/html', PAGE),
    '/page.js': () => ok('text/javascript', readFileSync(SCRIPT, 'utf8')),
    '/status.json': (query: URLSearchParams) =>
      read(query.get('filter') ?? '').then(
        (status) => json(status),
        (error: unknown) => ({ ...json(explain(error)), status: 503 }),
      ),
  };
  const handle = textHandler(routes, onFault);
  return createServer(SERVER_LIMITS, (request, response) => {
    response.setHeader('content-security-policy', POLICY);
    response.setHeader('cross-origin-resource-policy', 'same-origin');
    if (namesLoopback(request)) handle(request, response);
    else response.writeHead(403).end('open this page as localhost or 127.0.0.1\n');
  });
}

/** A website can point its own name at 127.0.0.1, and would then be allowed to read the answers (DNS rebinding). */
function namesLoopback({ headers }: IncomingMessage): boolean {
  return /^(?:localhost|127\.0\.0\.1|\[::1\])(?::\d+)?$/i.test(headers.host ?? '');
}

function noData(error: unknown): Headline {
  return { severity: 'warning', message: `No current data: ${messageOf(error)}` };
}

function json(value: Status | Headline): TextAnswer {
  return ok('application/json', JSON.stringify(value));
}

function ok(type: string, text: string): TextAnswer {
  return { status: 200, type: `${type}; charset=utf-8`, text };
}
