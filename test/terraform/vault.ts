/** What the tests of the Terraform file do with Vault besides applying the file. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { blocksIn, sectionOf } from '../support/docs/markdown.ts';
import type { OpenBao } from '../support/real/openbao.ts';
import { NAMESPACE_ROLE } from '../support/vault/service-accounts.ts';

type Answer = { data: object; auth: { client_token: string } };

const GUIDE = readFileSync(join(import.meta.dirname, '../../docs/how-to/terraform.md'), 'utf8');

export const NO_CHANGES = 'plan -detailed-exitcode';

/** The first block of a section of the guide, for another cluster than `prod`. */
export function fromGuide(section: string, language: string, name: string): string {
  const [text = ''] = blocksIn(sectionOf(GUIDE, section), language);
  return text.replaceAll(/prod(?=[-_])/g, name);
}

/** The variables for a token that has only this policy. */
export async function tokenWith(
  vault: OpenBao,
  policy: string,
  headers = {},
): Promise<NodeJS.ProcessEnv> {
  await vault.request('POST', 'sys/policies/acl/for-terraform', { policy }, headers);
  const body = { policies: ['for-terraform'] };
  const { auth } = await vault.request<Answer>('POST', 'auth/token/create', body, headers);
  return { VAULT_TOKEN: auth.client_token };
}

/** The variables for a token that has the guide's policy, without the rules that are marked as optional. */
export function basicRights(vault: OpenBao, name: string, more = ''): Promise<NodeJS.ProcessEnv> {
  return tokenWith(vault, fromGuide('The token', 'hcl', name).replace(/# Only .*/s, more));
}

/** Logs in with a cluster's role `shop`, and returns a function that reads a path with that token. */
export async function readerIn(vault: OpenBao, name: string) {
  const role = `auth/${name}-pods/role/shop`;
  await vault.request('POST', role, { ...NAMESPACE_ROLE, token_policies: `${name}-own-folder` });
  const { auth } = await vault.request<Answer>('POST', `auth/${name}-pods/login`, {
    ...(await vault.request<Answer>('GET', `${role}/role-id`)).data,
    ...(await vault.request<Answer>('POST', `${role}/secret-id`, {})).data,
  });
  return (path: string) => vault.requestAs(auth.client_token, 'GET', path);
}

/** The auth mounts and the names of the policies. Whatever else the file writes is inside those mounts. */
export async function mountsAndPolicies(vault: OpenBao): Promise<string> {
  const answers = ['sys/auth', 'sys/policy'].map((path) => vault.request<Answer>('GET', path));
  return JSON.stringify((await Promise.all(answers)).map(({ data }) => data));
}
