import type { OpenBao } from './openbao.ts';

type Admin = Pick<OpenBao, 'request'>;

const EC = { key_type: 'ec', key_bits: 256 };

/** A certificate with its key, and the CA that signed it, all as PEM. */
export interface Issued {
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
}

/** A PKI engine with its own CA. */
export interface Pki {
  readonly mount: string;
  readonly caPem: string;
  /** Creates a role for any name, whose certificates are valid for this time (a Vault duration). */
  makeRole(role: string, ttl: string): Promise<void>;
  issue(role: string, commonName: string, ttl?: string): Promise<Issued>;
}

/** @throws RequestFailed if Vault refuses a request */
export async function startPki(vault: Admin, mount: string): Promise<Pki> {
  await vault.request('POST', `sys/mounts/${mount}`, { type: 'pki' });
  type Root = { data: { certificate: string } };
  const root = { common_name: `CA of ${mount}`, ttl: '24h', ...EC };
  const made = await vault.request<Root>('POST', `${mount}/root/generate/internal`, root);
  const caPem = made.data.certificate;
  return {
    mount,
    caPem,
    async makeRole(role, ttl) {
      const settings = { allow_any_name: true, ...EC };
      await vault.request('POST', `${mount}/roles/${role}`, { ...settings, ttl, max_ttl: ttl });
    },
    async issue(role, commonName, ttl) {
      type Answer = { data: { certificate: string; private_key: string } };
      const wanted = { common_name: commonName, ...(ttl === undefined ? {} : { ttl }) };
      const path = `${mount}/issue/${role}`;
      const { certificate, private_key } = (await vault.request<Answer>('POST', path, wanted)).data;
      return { cert: certificate, key: private_key, ca: caPem };
    },
  };
}

/** Mounts `root-ca`, and `intermediate-ca` with a role for any name. Returns both certificates as PEM. */
export async function startIntermediateCa(vault: Admin, role: string) {
  type Answer = { data: { certificate: string; csr: string } };
  const post = (path: string, body: object) => vault.request<Answer>('POST', path, body);
  const { caPem: root } = await startPki(vault, 'root-ca');
  await post('sys/mounts/intermediate-ca', { type: 'pki' });
  const subject = { common_name: 'intermediate CA', ttl: '12h' };
  const { data } = await post('intermediate-ca/intermediate/generate/internal', subject);
  const signed = await post('root-ca/root/sign-intermediate', { ...subject, csr: data.csr });
  const { certificate } = signed.data;
  await post('intermediate-ca/intermediate/set-signed', { certificate });
  await post(`intermediate-ca/roles/${role}`, { allow_any_name: true, max_ttl: '6h', ...EC });
  return { root, intermediate: certificate };
}
