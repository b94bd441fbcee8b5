import assert from 'node:assert/strict';
import { stringify } from 'yaml';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { podAskingFor } from '../../../test/support/inject/pods.ts';
import { type OpenBao, startOpenBaoPersistent } from '../../../test/support/real/openbao.ts';
import { ADDRESSES, API_SERVER, inState } from '../../cluster/layout.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { type PodSeen, readyPods } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  administer,
  guide,
  IDLE_APP,
  installBySetup,
  UPGRADE,
  uninstall,
} from '../../support/shop.ts';
import { deleteNamespaces } from '../../support/users.ts';

export const SECRET = 'secret/apps/shop/db';
export const PASSWORD = 'swordfish';
const OTHER_NAMESPACES = ['billing', 'legacy', 'shop-pr-42'];

/** A role of the user's own, which several namespaces share. */
const SHARED_ROLE = {
  role_type: 'jwt',
  bound_audiences: ['vault'],
  bound_claims_type: 'glob',
  bound_claims: { '/kubernetes.io/namespace': 'shop-pr-*' },
  user_claim: 'iss',
  claim_mappings: { '/kubernetes.io/namespace': 'namespace', '/kubernetes.io/pod/name': 'pod' },
  token_policies: ['shop-previews'],
  token_period: '1h',
};

/** An installation whose Vault has an audit log, and a secret that a grant, a writer and every kind of login can read. */
export class AuditedInstallation {
  readonly admin = new Reader();
  #vault: OpenBao | undefined;

  get vault(): OpenBao {
    return this.#vault ?? assert.fail('Vault has not started');
  }

  async start(binary: string): Promise<void> {
    const { admin } = this;
    process.env['BAO'] = binary;
    this.#vault = await startOpenBaoPersistent({ address: ADDRESSES.node, tls: true, audit: true });
    await administer(admin, this.vault);
    for (const name of ['shop', ...OTHER_NAMESPACES]) await kubectl('create', 'namespace', name);
    await this.#install();
    admin.writes('previews.json', JSON.stringify(SHARED_ROLE));
    await admin.typed(`vault kv put secret/previews/shop/db password=example
      echo 'path "secret/data/previews/shop/*" { capabilities = ["read"] }' | vault policy write shop-previews -
      vault write auth/prod-accounts/role/shop-previews @previews.json`);
    await admin.typed(`vault kv put ${SECRET} password=${PASSWORD}
      echo 'path "secret/data/+/shop/*" { capabilities = ["read"] }' | vault policy write web -
      { vault policy read prod-controllers; sed s/sample-app/web/ deploy/quick-start/policies/controller.hcl; } |
        vault policy write prod-controllers -
      vault write auth/prod-pods/role/shop.ledger token_policies=web token_period=24h secret_id_num_uses=1 secret_id_ttl=10m
      vault write auth/prod-accounts/role/web role_type=jwt user_claim=sub bound_audiences=vault \\
        bound_subject=system:serviceaccount:legacy:default token_policies=web
      kubectl create clusterrolebinding kubernetes-vault-login --clusterrole=system:auth-delegator --serviceaccount=legacy:default
      vault auth enable kubernetes
      vault write auth/kubernetes/config kubernetes_host=${API_SERVER} kubernetes_ca_cert=@${inState('pki', 'ca.crt')}
      vault write auth/kubernetes/role/injected token_policies=web bound_service_account_names=default bound_service_account_namespaces=legacy
      helm install secrets deploy/helm/vault-secrets -n shop --wait --set global.imageRegistry=$REGISTRY --set secrets.copy.from=${SECRET}`);
  }

  async remove(): Promise<void> {
    await Promise.all([uninstall(this.admin), deleteNamespaces(...OTHER_NAMESPACES)]);
    await this.#vault?.[Symbol.asyncDispose]();
  }

  async #install(): Promise<void> {
    const { admin } = this;
    await admin.types(guide('how-to/named-approles', 'The AppRoles'));
    const web = await admin.typed('vault read -field=role_id auth/approle/role/web/role-id');
    const grants = [{ namespaces: ['billing'], read: [SECRET] }];
    admin.writes('access.yaml', stringify({ cluster: 'prod', grants }));
    await installBySetup(admin, '-f access.yaml');
    const rules = [{ approles: ['web'], namespaces: ['legacy'], roleIds: { web } }];
    const injection = { login: { mount: 'prod-accounts', type: 'jwt', audience: 'vault' } };
    admin.writes('values.own.yaml', stringify({ injection, authorization: { rules } }));
    await admin.typed(UPGRADE);
  }
}

/** A pod that uses only the writer's real Secret. */
export const USER_OF_COPY: KubeObject = podAskingFor(
  {},
  { containers: [{ ...IDLE_APP, envFrom: [{ secretRef: { name: 'copy' } }] }] },
);

/** A pod that has the secret in the environment variable PASSWORD. */
export function readingPod(annotations: Record<string, string> = {}): KubeObject {
  const env = `PASSWORD = ${SECRET}#password`;
  return podAskingFor({ env, ...annotations }, { containers: [IDLE_APP] });
}

export async function createPod(namespace: string, name: string, pod: KubeObject): Promise<void> {
  const metadata = { ...pod.metadata, namespace, name, labels: { app: name } };
  await applyObjects({ ...pod, metadata });
}

export async function startedPod(namespace: string, name: string): Promise<PodSeen> {
  const [pod = assert.fail()] = await readyPods(namespace, `app=${name}`, 1);
  return pod;
}

export async function runPod(namespace: string, name: string, pod: KubeObject): Promise<PodSeen> {
  await createPod(namespace, name, pod);
  return await startedPod(namespace, name);
}
