import type { OpenBao } from '../real/openbao.ts';

type Vault = Pick<OpenBao, 'request' | 'requestAs'>;

/** The content of a wrapping token, which this uses up. */
export async function unwrap(vault: Vault, wrappingToken: string): Promise<string> {
  type Unwrapped = { data: { secret_id: string } };
  const path = 'sys/wrapping/unwrap';
  return (await vault.requestAs<Unwrapped>(wrappingToken, 'POST', path)).data.secret_id;
}

/** The client token of a login. */
export async function logIn(vault: Vault, roleId: string, secretId: string): Promise<string> {
  type LoggedIn = { auth: { client_token: string } };
  const credentials = { role_id: roleId, secret_id: secretId };
  const { auth } = await vault.request<LoggedIn>('POST', 'auth/approle/login', credentials);
  return auth.client_token;
}
