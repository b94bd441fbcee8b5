/**
 * A proxy that adds two rules of OpenBao 2.7.4 to an earlier server. That version parses a request's parameters before it
 * applies a policy, so `allowed_parameters` sees `86400` for `"24h"`, and a parameter that can't be parsed gives a 500.
 * The server behind the proxy still applies its own checks, so a request passes only if both versions allow it.
 */
import { isDeepStrictEqual } from 'node:util';
import { rulesOn } from '../../../src/cli/common/access/policy-matching.ts';
import { parsePolicy, type Rule } from '../../../src/cli/common/access/policy-parser.ts';
import { fieldsIn } from '../../../src/shared/base/json.ts';
import { type Responder, type SimRequest, send, sendJson } from '../../embedded/exchange.ts';
import { type HttpOptions, type SimServer, serveHttp } from '../../embedded/http-server.ts';
import { parseSeconds } from '../../embedded/vault-server/fields.ts';
import { RequestFailed } from '../real/admin-client.ts';
import type { OpenBao } from '../real/openbao.ts';
import { forwardTo } from './forward.ts';

const ROLE = /^\/v1\/(auth\/[^/]+\/role\/[^/?]+)$/;
const DENIED = { errors: ['1 error occurred:\n\t* permission denied\n\n'] };

/** The parameters of a role whose parsed form differs from a text. */
const PARSERS: Readonly<Record<string, (text: string) => unknown>> = {
  token_policies: (text) => text.split(',').filter(Boolean),
  token_period: parseSeconds,
  token_ttl: parseSeconds,
  secret_id_ttl: parseSeconds,
  secret_id_num_uses: Number,
};

/** Starts the proxy. It uses https only with a certificate in `options`. */
export async function likeOpenBao274(vault: OpenBao, options?: HttpOptions): Promise<SimServer> {
  const forwarder = forwardTo(vault.addr, vault.caPem);
  const server = await serveHttp((request, responder) => {
    deniesParsedParameters(vault, request).then(
      (isDenied) => {
        if (isDenied) sendJson(responder, 403, DENIED);
        else forwarder.handler(request, failingEarlier(responder));
      },
      () => responder.reset(),
    );
  }, options);
  return {
    ...server,
    async [Symbol.asyncDispose]() {
      forwarder[Symbol.dispose]();
      await server.stop();
    },
  };
}

async function deniesParsedParameters(vault: OpenBao, request: SimRequest): Promise<boolean> {
  const [, path] = ROLE.exec(request.url) ?? [];
  const token = request.headers['x-vault-token'];
  if (!['POST', 'PUT'].includes(request.method) || !path || !token) return false;
  const rules = rulesOn(await rulesOfToken(vault, token), path);
  return Object.entries(fieldsIn(request.body)).some(([name, sent]) => {
    const parsed = typeof sent === 'string' ? (PARSERS[name]?.(sent) ?? sent) : sent;
    const isParsed = (value: unknown) => isDeepStrictEqual(value, parsed);
    const allowed = rules.flatMap((rule) => rule.allowedParameters.get(name) ?? []);
    const denied = rules.flatMap((rule) => rule.deniedParameters.get(name) ?? []);
    return denied.some(isParsed) || (allowed.length > 0 && !allowed.some(isParsed));
  });
}

/** For a token or a policy that the server doesn't have, there are no rules, and the server gives its own answer. */
async function rulesOfToken(vault: OpenBao, token: string): Promise<Rule[]> {
  const dataOf = <T>(answer: Promise<{ data: T }>) =>
    answer.then(
      ({ data }) => data,
      (error: unknown) => {
        if (!(error instanceof RequestFailed)) throw error;
      },
    );
  const found = await dataOf<{ policies: string[] }>(
    vault.request('POST', 'auth/token/lookup', { token }),
  );
  const policies = (found?.policies ?? []).map((name) =>
    dataOf<{ policy: string }>(vault.request('GET', `sys/policies/acl/${name}`)),
  );
  return (await Promise.all(policies)).flatMap((one) => parsePolicy(one?.policy ?? ''));
}

/** Turns the 400 for a parameter that can't be parsed into the 500 of 2.7.4. */
function failingEarlier(responder: Responder): Responder {
  let held: { headers: Readonly<Record<string, string>>; body: Buffer[] } | undefined;
  return {
    ...responder,
    start(status, headers) {
      if (status === 400) held = { headers, body: [] };
      else responder.start(status, headers);
    },
    write(bytes) {
      if (held) held.body.push(bytes);
      else responder.write(bytes);
    },
    end() {
      if (held === undefined) return responder.end();
      const body = Buffer.concat(held.body).toString();
      const { errors } = fieldsIn(body);
      const [, field, why] =
        /error converting input.* for field (".+?"): (.*)/.exec(String(errors)) ?? [];
      if (field === undefined) return send(responder, 400, body, held.headers);
      const error = `Field canonicalization failed: failed to get field ${field}: ${why}`;
      sendJson(responder, 500, { errors: [error] });
    },
  };
}
