import assert from 'node:assert/strict';
import { type Answer, call, type Headers } from '../support/servers/http-client.ts';

/** A Vault that the tests can change in any way. */
export interface VaultUnderTest {
  readonly addr: string;
  readonly rootToken: string;
  seal(): Promise<void>;
  unseal(): Promise<void>;
}

export const NOT_VALID = 'wrapping token is not valid or does not exist';
export const DENIED = '1 error occurred:\n\t* permission denied\n\n';
export const UUID = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/;
export const ROLE = 'auth/approle/role/web';

const POLICY = `
  path "${ROLE}/secret-id" { capabilities = ["update"] min_wrapping_ttl = "1s" }
  path "${ROLE}/secret-id-accessor/destroy" { capabilities = ["update"] }
  path "auth/token/roles/controller" { capabilities = ["read"] }
`;

/** A Vault with an AppRole `web`, and a controller's token that can mint for it, and nothing else. */
export class VaultFixture {
  readonly vault: VaultUnderTest;
  /** The controller's token. */
  controller = '';
  /** Whether it is HashiCorp's Vault, which has some other messages than OpenBao. */
  isHashiCorps = false;
  /** HashiCorp's Vault 2.0 or later. */
  isVault2 = false;
  #roleId = '';

  constructor(vault: VaultUnderTest) {
    this.vault = vault;
  }

  async setUp(): Promise<void> {
    // Only HashiCorp's Vault reports its edition.
    const { json: health } = await this.ask('GET', 'sys/health');
    this.isHashiCorps = 'enterprise' in health;
    this.isVault2 = this.isHashiCorps && Number.parseInt(health.version, 10) >= 2;
    const mounted = await this.asRoot('POST', 'sys/auth/approle', { type: 'approle' });
    assert.equal(mounted.status, 204, mounted.text);
    await this.asRoot('PUT', 'sys/policies/acl/controller', { policy: POLICY });
    const limits = { secret_id_num_uses: 1, secret_id_ttl: '10m', token_ttl: '20m' };
    await this.asRoot('POST', ROLE, { ...limits, token_policies: ['web'] });
    this.#roleId = (await this.asRoot('GET', `${ROLE}/role-id`)).json.data.role_id;
    const role = { allowed_policies: ['controller'], period: '1h', orphan: true };
    await this.asRoot('POST', 'auth/token/roles/controller', role);
    const wanted = { policies: ['controller'] };
    const made = await this.asRoot('POST', 'auth/token/create/controller', wanted);
    this.controller = made.json.auth.client_token;
  }

  /** `path` follows `/v1/`. */
  ask(method: string, path: string, body?: unknown, headers: Headers = {}): Promise<Answer> {
    const endpoint = { url: this.vault.addr, headers: { 'x-vault-request': 'true' } };
    return call(endpoint, method, `/v1/${path}`, body, headers);
  }

  asRoot(method: string, path: string, body?: unknown, headers: Headers = {}): Promise<Answer> {
    return this.ask(method, path, body, as(this.vault.rootToken, headers));
  }

  asController(method: string, path: string, body?: unknown, headers: Headers = {}) {
    return this.ask(method, path, body, as(this.controller, headers));
  }

  lookUp(token: string): Promise<Answer> {
    return this.ask('GET', 'auth/token/lookup-self', undefined, as(token));
  }

  async createToken(settings: object): Promise<string> {
    return (await this.asRoot('POST', 'auth/token/create', settings)).json.auth.client_token;
  }

  mint(headers: Headers = {}): Promise<Answer> {
    const wrapped = { 'x-vault-wrap-ttl': '60s', ...headers };
    return this.asController('POST', `${ROLE}/secret-id`, {}, wrapped);
  }

  async mintToken(): Promise<string> {
    return (await this.mint()).json.wrap_info.token;
  }

  unwrap(token: string): Promise<Answer> {
    return this.ask('POST', 'sys/wrapping/unwrap', undefined, as(token));
  }

  /** An error with another message in HashiCorp's Vault, for which any message is accepted. */
  expectError(answer: Answer, status: number, error: string): void {
    const [told] = this.isHashiCorps ? answer.json.errors : [error];
    assert.match(told, /\w/);
    expectErrors(answer, status, told);
  }

  login(secretId: string): Promise<Answer> {
    const body = { role_id: this.#roleId, secret_id: secretId };
    return this.ask('POST', 'auth/approle/login', body);
  }
}

export function as(token: string, more: Headers = {}): Headers {
  return { 'x-vault-token': token, ...more };
}

export function expectErrors(answer: Answer, status: number, ...errors: string[]): void {
  assert.deepEqual({ status: answer.status, body: answer.json }, { status, body: { errors } });
  assert.match(answer.type, /^application\/json/);
}
