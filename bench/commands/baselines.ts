/** What the commands are compared with. Node gets plain JavaScript, because stripping types would slow its start. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { POOL_SIZE } from '../../src/cli/common/caller/pool.ts';
import type { ControlPlane } from '../../test/support/real/control-plane.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import type { File } from './inputs.ts';
import type { Job } from './job.ts';
import type { Stage } from './stage.ts';

export function newFolder({ administrator }: Stage): string {
  return mkdtempSync(administrator.folder.file('out-'));
}

export function assertWritten(folder: string, files: readonly File[]): void {
  for (const { name, value } of files)
    assert.equal(readFileSync(join(folder, name), 'utf8'), value);
}

/** Writes the files and exits. It authenticates as a person does, with a token, or as a pod. */
export function agent(stage: Stage, files: readonly File[], as: 'person' | 'pod'): Job {
  const { administrator, vault, login } = stage;
  const folder = newFolder(stage);
  const token_file_path = administrator.folder.write('root-token', vault.rootToken);
  const withToken = { type: 'token_file', config: { token_file_path } };
  const config = {
    exit_after_auth: true,
    auto_auth: { method: [as === 'pod' ? login.agentMethod : withToken] },
    template_config: { exit_on_retry_failure: true },
    template: files.map(({ name, template }) => ({
      contents: template,
      destination: join(folder, name),
    })),
  };
  const file = administrator.folder.write('agent.json', JSON.stringify(config));
  return {
    command: [findBinary('openbao'), 'agent', `-config=${file}`],
    variables: { VAULT_TOKEN: undefined },
    verify: () => assertWritten(folder, files),
  };
}

export function bareNode(): Job {
  return printing(['console.log(1)'], 1);
}

export function parsing(file: string, documents: number): Job {
  const library = createRequire(import.meta.url).resolve('yaml');
  const script = `const [, library, file] = process.argv;
    const documents = require(library).parseAllDocuments(fs.readFileSync(file, 'utf8'));
    console.log(documents.map((one) => one.toJS()).length);`;
  return printing([script, library, file], documents);
}

/** Gets and parses the JSON at a URL `count` times, with as many requests at once as the commands' pool allows. */
export function requesting(url: string, count: number, token = ''): Job {
  const script = `const [, url, count, token] = process.argv;
    const { get, Agent } = require(new URL(url).protocol.slice(0, -1));
    const agent = new Agent({ keepAlive: true, maxSockets: ${POOL_SIZE} });
    const one = () => new Promise((resolve) => get(url, { agent, headers: { authorization: 'Bearer ' + token } }, resolve))
      .then((answer) => require('stream/consumers').json(answer).then(() => answer.statusCode));
    Promise.all(Array.from({ length: count }, one)).then((all) => console.log(all.filter((code) => code === 200).length));`;
  return printing([script, url, String(count), token], count);
}

/** For each VaultSecret, reads its secret from Vault and creates a Secret, 32 at a time. It has an administrator's tokens. */
export function copying(plane: ControlPlane, vault: string, token: string, count: number): Job {
  const script = `const [, api, apiToken, vault, vaultToken] = process.argv;
    const send = (url, token, body) => new Promise((resolve) => require(new URL(url).protocol.slice(0, -1))
      .request(url, { method: body ? 'POST' : 'GET', headers: { authorization: 'Bearer ' + token } }, resolve)
      .end(JSON.stringify(body))).then(require('stream/consumers').json);
    const copy = async ({ metadata: { namespace }, spec: { from } }) => {
      const { data } = await send(vault + '/v1/secret/data/apps/' + namespace + from.slice(1), vaultToken);
      const secret = { metadata: { name: from.slice(2) }, stringData: data.data };
      return (await send(api + '/api/v1/namespaces/' + namespace + '/secrets', apiToken, secret)).kind === 'Secret';
    };
    send(api + '/apis/secret.boostport.com/v1/vaultsecrets', apiToken).then(async ({ items }) => {
      let copied = 0;
      await Promise.all(Array.from({ length: 32 }, async () => {
        while (items.length > 0) if (await copy(items.pop())) copied += 1;
      }));
      console.log(copied);
    });`;
  const job = printing([script, plane.url, plane.adminToken, vault, token], count);
  return { ...job, variables: { NODE_EXTRA_CA_CERTS: plane.caFile } };
}

function printing([script = '', ...args]: readonly string[], count: number): Job {
  return {
    command: [process.execPath, '--eval', script, '--', ...args],
    verify: (stdout) => assert.equal(stdout, `${count}\n`),
  };
}
