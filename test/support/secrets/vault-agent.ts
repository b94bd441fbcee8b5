import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { ReadSecret } from '../../../src/pod/secrets/template/template.ts';
import { execute } from '../execute.ts';
import type { OpenBao } from '../real/openbao.ts';
import { findBinary } from '../real/process/binaries.ts';
import { ScratchFolder } from '../real/scratch-folder.ts';

export interface Rendered {
  /** The rendered text of each template. */
  readonly files: readonly Buffer[];
  /** Repeats Vault's answers to the agent, so that both render the same certificates. */
  readonly read: ReadSecret;
}

/** Renders templates with `bao agent`, as the Agent Injector does. */
export async function renderWithAgent(
  bao: OpenBao,
  sources: readonly string[],
  { left, right } = { left: '{{', right: '}}' },
): Promise<Rendered> {
  const folder = new ScratchFolder('agent');
  await using vault = await recordingVault(bao);
  const token = folder.file('token');
  writeFileSync(token, bao.rootToken);
  const config = {
    vault: { address: vault.url },
    exit_after_auth: true,
    auto_auth: { method: [{ type: 'token_file', config: { token_file_path: token } }] },
    template_config: { exit_on_retry_failure: true },
    template: sources.map((contents, index) => ({
      contents,
      destination: folder.file(`${index}`),
      left_delimiter: left,
      right_delimiter: right,
    })),
  };
  writeFileSync(folder.file('config.json'), JSON.stringify(config));
  const args = ['agent', `-config=${folder.file('config.json')}`];
  // An inherited VAULT_ADDR would override the address in the configuration.
  const env = { HOME: folder.path };
  await execute(findBinary('openbao'), args, {
    timeout: 60_000,
    cwd: folder.path,
    env,
  });
  const files = sources.map((_, index) => readFileSync(folder.file(`${index}`)));
  folder.remove();
  return { files, read: vault.read };
}

/** A proxy for a Vault that records its answers. */
async function recordingVault(bao: OpenBao) {
  const answers = new Map<string, string>();
  const forward = async (request: IncomingMessage, response: ServerResponse) => {
    const { method = 'GET', url = '', headers } = request;
    const body = await text(request);
    const answer = await fetch(bao.addr + url, {
      method,
      headers: { 'x-vault-token': String(headers['x-vault-token']), 'x-vault-request': 'true' },
      ...(body === '' ? {} : { body }),
    });
    const content = await answer.text();
    answers.set(requestKey(url, body === '' ? undefined : JSON.parse(body)), content);
    response.writeHead(answer.status, { 'content-type': 'application/json' }).end(content);
  };
  const server = createServer((request, response) => {
    forward(request, response).catch(() => response.destroy());
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const read: ReadSecret = async ({ path: name, query, args }) => {
    const path = query === '' ? name : `${name}?${query}`;
    const answer = answers.get(requestKey(`/v1/${path}`, args));
    // The agent adds `data/` to paths of KV version 2 that lack it.
    const other = answers.get(requestKey(`/v1/${path.replace('/', '/data/')}`, args));
    return JSON.parse(answer ?? other ?? 'null');
  };
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    read,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

function requestKey(url: string, body: unknown): string {
  return JSON.stringify([url, body]);
}
