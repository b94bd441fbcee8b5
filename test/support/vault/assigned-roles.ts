/** A Vault that the real script has set up from an access file, and logins to it with both keys, as pods make them. */
import { stringify } from 'yaml';
import { loadOptions } from '../../../src/cli/common/access/options/load-options.ts';
import type { SetupPlan } from '../../../src/cli/common/access/plan.ts';
import { AdminClient, RequestFailed } from '../real/admin-client.ts';
import type { OpenBao } from '../real/openbao.ts';
import { Administrator, planFor } from '../setup.ts';
import { type Account, NAMESPACE_ROLE, tokenIssuer } from './service-accounts.ts';

interface Answer {
  readonly data: Record<string, string>;
  readonly auth: { readonly client_token: string };
  readonly wrap_info: { readonly token: string };
}

/** The clusters of one test file grant the same private secrets, so each lists the others. */
const clusters = new Set<string>();

export class ClusterInVault {
  readonly administrator: Administrator;
  readonly #vault: OpenBao;
  readonly #name: string;
  readonly #issuer = tokenIssuer();
  readonly #client: AdminClient;

  constructor(vault: OpenBao, name: string) {
    this.#vault = vault;
    this.#name = name;
    clusters.add(name);
    this.#client = new AdminClient(`${vault.addr}/v1/`, {});
    this.administrator = new Administrator(vault);
  }

  /** The folder is `NAME/apps`, so that several clusters can share a Vault. */
  plan(file: object): SetupPlan {
    const text = stringify({
      folder: `${this.#name}/apps`,
      namespaces: ['*'],
      'share-folders-with': [...clusters],
      ...file,
    });
    const options = loadOptions({ filename: 'access.yaml' }, () => text);
    const { cluster, vault } = planFor(this.#vault, this.#issuer, this.#name);
    return { ...options, cluster, vault };
  }

  apply(file: object, flags = ''): Promise<string> {
    return this.administrator.setsUp(this.plan(file), flags);
  }

  send(token: string, method: string, path: string, body?: object, headers = {}): Promise<Answer> {
    return this.#client.request<Answer>(method, path, body, { 'x-vault-token': token, ...headers });
  }

  async accountLogin(account: Account, role: string): Promise<string> {
    const body = { role, jwt: this.#issuer.token(account) };
    const path = `auth/${this.#name}-accounts/login`;
    return (await this.#client.request<Answer>('POST', path, body)).auth.client_token;
  }

  controllers(): Promise<string> {
    const name = 'kubernetes-vault';
    const account = { namespace: name, name, audience: 'kubernetes-vault-controllers' };
    return this.accountLogin(account, 'controllers');
  }

  /** Creates a namespace's role, as the controllers do for its first pod. */
  async createRole(namespace: string): Promise<void> {
    const shape = { ...NAMESPACE_ROLE, token_policies: `${this.#name}-own-folder` };
    await this.send(await this.controllers(), 'POST', this.rolePath(namespace), shape);
  }

  rolePath(role: string): string {
    return `auth/${this.#name}-pods/role/${role}`;
  }

  /** Returns the pod's token. */
  async pod(account: Account, role = account.namespace): Promise<string> {
    const own = await this.accountLogin(account, role === account.namespace ? 'role-id' : role);
    const { role_id } = (await this.send(own, 'GET', `${this.rolePath(role)}/role-id`)).data;
    const [mint, wrapped] = [`${this.rolePath(role)}/secret-id`, { 'x-vault-wrap-ttl': '60s' }];
    const { wrap_info } = await this.send(await this.controllers(), 'POST', mint, {}, wrapped);
    const { secret_id } = (await this.send(wrap_info.token, 'POST', 'sys/wrapping/unwrap', {}))
      .data;
    const path = `auth/${this.#name}-pods/login`;
    const { auth } = await this.#client.request<Answer>('POST', path, { role_id, secret_id });
    return auth.client_token;
  }

  /** Those paths that Vault doesn't deny to the token. Nothing has to be stored there. */
  async readable(token: string, paths: readonly string[]): Promise<string[]> {
    const isAllowed = (path: string) =>
      this.send(token, 'GET', path).then(
        () => true,
        (error: unknown) => !(error instanceof RequestFailed && error.status === 403),
      );
    const allowed = await Promise.all(paths.map(isAllowed));
    return paths.filter((_, at) => allowed[at]);
  }

  /** Adds rules to the end of a policy, as the manual says. */
  async addRules(policy: string, rules: string): Promise<void> {
    await this.editPolicy(policy, (text) => `${text}\n${rules}\n`);
  }

  async editPolicy(policy: string, edit: (text: string) => string): Promise<void> {
    const path = `sys/policies/acl/${this.#name}-${policy}`;
    const { data } = await this.#vault.request<Answer>('GET', path);
    await this.#vault.request('PUT', path, { policy: edit(data['policy'] ?? '') });
  }
}
