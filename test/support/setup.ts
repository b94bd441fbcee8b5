import { createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { parse } from 'yaml';
import type { SetupPlan } from '../../src/cli/common/access/plan.ts';
import { removalScript, setupScript } from '../../src/cli/setup/script.ts';
import { execute } from './execute.ts';
import { builtProgram } from './installation/programs.ts';
import type { OpenBao } from './real/openbao.ts';
import { findBinary } from './real/process/binaries.ts';
import { ScratchFolder } from './real/scratch-folder.ts';
import { type TokenIssuer, tokenIssuer } from './vault/service-accounts.ts';

/** What `setup` would find for a cluster with this issuer's key, if it got no flags. */
export function planFor(vault: OpenBao, issuer: TokenIssuer, name = 'prod'): SetupPlan {
  const keys = [issuer.publicKeyPem.trim()];
  return {
    cluster: {
      name,
      id: `uid-of-${name}`,
      issuer: 'https://kubernetes.default.svc',
      keys,
      policyApi: 'v1',
    },
    vault: { address: vault.addr, addressForPods: 'https://vault.vault:8200', ca: vault.caPem },
    kv: 'secret',
    folder: 'apps',
    namespace: 'kubernetes-vault',
  };
}

/** A Vault administrator with an empty folder, our command line, and Vault's under one of its two names. */
export class Administrator {
  readonly folder = new ScratchFolder('administrator');
  readonly environment: NodeJS.ProcessEnv;

  constructor(vault: OpenBao, command: 'vault' | 'bao' = 'vault', more: NodeJS.ProcessEnv = {}) {
    mkdirSync(this.folder.file('bin'));
    symlinkSync(findBinary('openbao'), this.folder.file(`bin/${command}`));
    const program = `#!/bin/sh\nexec '${process.execPath}' '${builtProgram('kubernetes-vault')}' "$@"\n`;
    writeFileSync(this.folder.file('bin/kubernetes-vault'), program, { mode: 0o755 });
    this.environment = {
      PATH: `${this.folder.file('bin')}:/usr/bin:/bin`,
      HOME: this.folder.path,
      VAULT_ADDR: vault.addr,
      VAULT_TOKEN: vault.rootToken,
      ...(vault.caPem && { VAULT_CACERT: vault.caFile }),
      ...more,
    };
  }

  /** Runs the script of a plan. Returns and throws as `types` does. */
  setsUp(plan: SetupPlan, flags = ''): Promise<string> {
    this.folder.write('setup.sh', setupScript(plan));
    return this.types(`sh setup.sh ${flags}`);
  }

  /** Runs the removal script of a plan. Returns and throws as `types` does. */
  removes(plan: SetupPlan, flags = ''): Promise<string> {
    this.folder.write('remove.sh', removalScript(plan));
    return this.types(`sh remove.sh ${flags}`);
  }

  /**
   * @returns the output
   * @throws Error with the output, if a command fails
   */
  async types(commands: string): Promise<string> {
    const options = { cwd: this.folder.path, env: this.environment };
    return (await execute('sh', ['-ec', commands], options)).stdout;
  }

  /** A parsed file of values. */
  values(file = 'values.setup.yaml') {
    return parse(readFileSync(this.folder.file(file), 'utf8'));
  }
}

/** Mounts a KV engine. */
export async function kvOn(vault: OpenBao, mount = 'secret', version = 2, headers = {}) {
  const engine = { type: 'kv', options: { version: String(version) } };
  await vault.request('POST', `sys/mounts/${mount}`, engine, headers);
}

/** An issuer that publishes its keys, as that of a managed cluster does. */
export async function publishingIssuer(path = '') {
  const state = { signer: tokenIssuer(), refused: /^$/ };
  const server = createServer(({ url = '' }, response) => {
    const key = createPublicKey(state.signer.publicKeyPem).export({ format: 'jwk' });
    const body = url === '/keys' ? { keys: [key] } : { issuer, jwks_uri: `${origin}/keys` };
    response.writeHead(state.refused.test(url) ? 401 : 200, { 'content-type': 'application/json' });
    response.end(JSON.stringify(body));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const issuer = origin + path;
  return { state, issuer, [Symbol.dispose]: () => server.close().closeAllConnections() };
}
