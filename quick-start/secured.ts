import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Choice } from './command-line.ts';
import { command, get, getField, type Kubectl, manifest, Trouble } from './kubectl.ts';
import type { Check, Step, Verdict } from './steps.ts';
import { Vault } from './vault.ts';
import { type Pod, stuckContainer, withImages } from './workloads.ts';

const CA_POD = 'pod external-ca -n vault --ignore-not-found';
const VAULTS_CLIENTS = ['kubernetes-vault', 'sample-app'];
const VAULTS_NAMES = 'vault,vault.vault,vault.vault.svc,vault.vault.svc.cluster.local,localhost';
const KEY = 'key_type=ec key_bits=256';
const DAY_MS = 24 * 3_600_000;

/**
 * Creates Vault's certificate with an external CA. That is a second Vault, which runs until it has issued one
 * certificate: not every machine has openssl, and Node cannot create certificates. The CA's key never leaves
 * the memory of its pod.
 */
export function* externalCa(choice: Choice): Iterable<Step> {
  for (const step of issueCertificate(choice)) {
    const isDone: Check = async (kubectl) =>
      (await hasCertificate(kubectl)) || (step.isDone?.(kubectl) ?? false);
    yield { ...step, isDone };
  }
  yield {
    title: 'Remove the external CA',
    why: 'its key is gone with it, so no one can issue another certificate',
    isDone: async (kubectl) => (await get(kubectl, CA_POD)).length === 0,
    run: [command(`delete ${CA_POD} --now`)],
  };
}

function* issueCertificate(choice: Choice): Iterable<Step> {
  const ca = new Vault(choice.cli, 'external-ca');
  const pod = readFileSync(new URL('external-ca.yaml', import.meta.url), 'utf8');
  const input = () => withImages(pod, choice);
  yield {
    title: 'Start the external CA',
    why: "it signs Vault's certificate",
    isDone: async (kubectl) => (await get(kubectl, CA_POD)).length > 0,
    run: [command('apply -f -', { input, byHand: ['(the pod external-ca) | kubectl apply -f -'] })],
  };
  yield {
    title: 'Wait for the external CA',
    why: 'it runs only until it has issued a certificate',
    look: judgeCaPod,
    byHand: 'kubectl wait -n vault --for=condition=Ready pod/external-ca',
  };
  yield pkiEngine(ca, 'external-ca', '87600h', 'in the external CA, not in Vault');
  yield rootCa(ca, 'external-ca', 'external CA');
  const subject = `common_name=vault.vault alt_names=${VAULTS_NAMES} ip_sans=127.0.0.1 ttl=8760h`;
  yield {
    title: "Issue Vault's certificate",
    why: "into the Secret vault-tls; the CA's certificate goes into ConfigMaps for Vault's clients",
    run: [
      // A Vault with another certificate would keep it. It contains nothing that is worth keeping.
      command('delete deployment vault -n vault --ignore-not-found', { byHand: [] }),
      ca.command(`write external-ca/roles/vault allow_any_name=true max_ttl=8760h ${KEY}`),
      ca.command(`write -format=json external-ca/issue/vault ${subject}`, { to: 'vault-tls.json' }),
      command('apply --server-side --force-conflicts -f -', {
        input: tlsObjects,
        isSecret: true,
        byHand: [
          'kubectl create secret tls vault-tls -n vault --cert=tls.crt --key=tls.key',
          ...VAULTS_CLIENTS.map(
            (name) => `kubectl create configmap vault-ca -n ${name} --from-file=ca.crt`,
          ),
        ],
      }),
    ],
  };
}

async function judgeCaPod(kubectl: Kubectl): Promise<Verdict> {
  const [pod] = await get<Pod>(kubectl, CA_POD);
  if (pod === undefined) return { state: 'waiting', what: 'the pod is not there' };
  const { phase, conditions } = pod.status;
  if (phase === 'Failed' || phase === 'Succeeded') {
    throw new Trouble(
      'the pod external-ca has ended',
      'its log: kubectl logs -n vault external-ca',
      'then: kubectl delete pod -n vault external-ca, and run this again',
    );
  }
  const isReady = conditions?.some(({ type, status }) => type === 'Ready' && status === 'True');
  if (isReady) return { state: 'ready', what: 'ready' };
  return stuckContainer(pod, 'vault') ?? { state: 'waiting', what: `the pod is ${phase}` };
}

function tlsObjects(issued: string): string {
  const pem = (field: string) => `${JSON.parse(issued).data[field].trim()}\n`;
  const configMaps = VAULTS_CLIENTS.map((namespace) => ({
    kind: 'ConfigMap',
    metadata: { name: 'vault-ca', namespace },
    data: { 'ca.crt': pem('issuing_ca') },
  }));
  return manifest(...configMaps, {
    kind: 'Secret',
    type: 'kubernetes.io/tls',
    metadata: { name: 'vault-tls', namespace: 'vault' },
    stringData: { 'tls.crt': pem('certificate'), 'tls.key': pem('private_key') },
  });
}

/** Whether Vault's certificate is valid for another day, and each client has the CA that verifies it. */
async function hasCertificate(kubectl: Kubectl): Promise<boolean> {
  const encoded = await getField(kubectl, 'secret vault-tls -n vault', '.data.tls\\.crt');
  const cas: string[] = [];
  for (const namespace of VAULTS_CLIENTS) {
    cas.push(await getField(kubectl, `configmap vault-ca -n ${namespace}`, '.data.ca\\.crt'));
  }
  try {
    const leaf = new X509Certificate(atob(encoded));
    const issuers = cas.map((pem) => new X509Certificate(pem));
    const isTrusted = issuers.every((ca) => leaf.checkIssued(ca) && leaf.verify(ca.publicKey));
    return isTrusted && Date.parse(leaf.validTo) - Date.now() > DAY_MS;
  } catch {
    return false;
  }
}

/** Vault's namespace, what is in it, and what has its label. By hand, the rest starts early, and waits. */
export function vaultsPart(manifests: string): string {
  const isVaults = /^(?: {2}namespace| {4}app|kind: Namespace$.*^ {2}name): vault$/ms;
  const objects = manifests.split(/^---\r?\n/m);
  return objects.filter((object) => isVaults.test(object)).join('---\n');
}

/** Vault's own PKI, for the controllers that serve the metrics and for the clients that read them. */
export function* metricsCertificates(vault: Vault, folder: string): Iterable<Step> {
  yield pkiEngine(vault, 'root-ca', '87600h', 'for certificates that clients can verify');
  yield rootCa(vault, 'root-ca', 'root CA');
  const why = 'issues certificates, so that the root is used only once';
  yield pkiEngine(vault, 'intermediate-ca', '43800h', why);

  const [csr, pem] = ['intermediate.csr', 'intermediate.pem'];
  const request = `intermediate-ca/intermediate/generate/internal ${commonName('intermediate CA')}`;
  const sign = 'root-ca/root/sign-intermediate csr=- format=pem_bundle ttl=43800h';
  yield {
    title: 'Have root-ca sign the certificate of intermediate-ca',
    why: 'the intermediate CA can be replaced, and the root stays',
    isDone: hasCa(vault, 'intermediate-ca'),
    run: [
      vault.command(`write -field=csr ${request} ${KEY}`, { to: csr }),
      vault.command(`write -field=certificate ${sign}`, { from: csr, to: pem }),
      vault.command('write intermediate-ca/intermediate/set-signed certificate=-', { from: pem }),
    ],
  };

  const common = { allow_bare_domains: true, key_type: 'ec', key_bits: 256, ttl: '24h' };
  yield {
    title: 'Create the certificate role kubernetes-vault',
    why: 'for the controllers, to serve their metrics',
    ...vault.write('intermediate-ca/roles/kubernetes-vault', {
      allowed_domains: 'kubernetes-vault,kubernetes-vault-*',
      allow_glob_domains: true,
      client_flag: false,
      max_ttl: '24h',
      ...common,
    }),
  };
  yield {
    title: 'Create the certificate role prometheus',
    why: 'for clients that read the metrics',
    ...vault.write('intermediate-ca/roles/prometheus', {
      allowed_domains: 'prometheus',
      server_flag: false,
      max_ttl: '720h',
      ...common,
    }),
  };
  yield vault.policy(folder, 'prometheus', 'allows requesting a certificate for Prometheus');
}

function pkiEngine(vault: Vault, path: string, maxTtl: string, why: string): Step {
  const enable = vault.enable('secrets', path, `-path=${path} -max-lease-ttl=${maxTtl} pki`);
  return { title: `Enable the PKI engine ${path}`, why, ...enable };
}

function rootCa(vault: Vault, path: string, name: string): Step {
  const subject = `${commonName(name)} ttl=87600h ${KEY}`;
  return {
    title: `Create the root CA of ${path}`,
    why: 'its key never leaves Vault',
    isDone: hasCa(vault, path),
    run: [vault.command(`write -field=certificate ${path}/root/generate/internal ${subject}`)],
  };
}

function commonName(name: string): string {
  return `'common_name=Kubernetes-Vault quick start, ${name}'`;
}

function hasCa(vault: Vault, path: string): Check {
  const isCertificate = (answer: string) => answer.includes('BEGIN CERTIFICATE');
  return vault.answers(`read -field=certificate ${path}/cert/ca`, isCertificate);
}

/** The controllers log in with their service account, so their token is stored nowhere. */
export function* kubernetesAuth(vault: Vault): Iterable<Step> {
  yield {
    title: 'Enable the Kubernetes auth method',
    why: 'the controllers log in with their service account',
    ...vault.enable('auth', 'kubernetes'),
  };
  yield {
    title: 'Configure the address of the API server',
    why: 'Vault asks it to verify service account tokens',
    ...vault.write('auth/kubernetes/config', { kubernetes_host: 'https://kubernetes.default.svc' }),
  };
  yield {
    title: 'Create the login role kubernetes-vault',
    why: 'only that account can use it; its tokens last an hour and are renewed',
    ...vault.write('auth/kubernetes/role/kubernetes-vault', {
      bound_service_account_names: 'kubernetes-vault',
      bound_service_account_namespaces: 'kubernetes-vault',
      audience: 'vault',
      token_policies: 'kubernetes-vault',
      token_period: '1h',
    }),
  };
}
