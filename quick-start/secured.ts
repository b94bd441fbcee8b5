/** The steps that `--secured` adds. deploy/secured-external-ca/README.md explains them. */
import type { Options } from './command-line.ts';
import { commandsFor, type Step } from './shell.ts';

const VAULTS_NAMES =
  'DNS:vault,DNS:vault.vault,DNS:vault.vault.svc,DNS:vault.vault.svc.cluster.local,DNS:localhost,IP:127.0.0.1';
const KEY = 'key_type=ec key_bits=256';

/** The keys are RSA, because the openssl of macOS writes EC keys in a form that Vault rejects. The Secret marks the step as done. */
export function vaultCertificate(options: Options): Step {
  const { kubectl } = commandsFor(options);
  return {
    title: "Issue Vault's certificate with a CA outside of the cluster, and discard the CA's key",
    commands: `secret=$(${kubectl} get secret vault-tls -n vault --ignore-not-found -o name)
[ -n "$secret" ] || (
  keys=$(mktemp -d) && cd "$keys" || exit
  trap 'rm -r "$keys"' EXIT
  echo 'basicConstraints=critical,CA:TRUE' > ca.txt
  echo 'subjectAltName=${VAULTS_NAMES}' > tls.txt
  openssl req -new -newkey rsa:2048 -nodes -subj '/CN=External CA' -keyout ca.key -out ca.csr 2> log || { cat log; exit 1; }
  openssl req -new -newkey rsa:2048 -nodes -subj /CN=vault.vault -keyout tls.key -out tls.csr 2> log || { cat log; exit 1; }
  openssl x509 -req -sha256 -days 365 -in ca.csr -signkey ca.key -extfile ca.txt -out ca.crt
  openssl x509 -req -sha256 -days 365 -in tls.csr -CA ca.crt -CAkey ca.key -set_serial 2 -extfile tls.txt -out tls.crt
  for name in kubernetes-vault sample-app; do
    ${kubectl} delete configmap vault-ca -n $name --ignore-not-found
    ${kubectl} create configmap vault-ca -n $name --from-file=ca.crt
  done
  ${kubectl} create secret tls vault-tls -n vault --cert=tls.crt --key=tls.key
)`,
  };
}

export function metricsCertificates(options: Options): Step {
  const { bao, baoWithInput } = commandsFor(options);
  const role = `allow_bare_domains=true ${KEY} ttl=24h`;
  return {
    title: 'Create CAs in Vault for the controllers that serve the metrics, and for their clients',
    commands: `${bao} read sys/mounts/root-ca > /dev/null 2>&1 || ${bao} secrets enable -path=root-ca -max-lease-ttl=87600h pki
${bao} list root-ca/issuers > /dev/null 2>&1 ||
  ${bao} write root-ca/root/generate/internal common_name='Root CA' ttl=87600h ${KEY} > /dev/null
${bao} read sys/mounts/intermediate-ca > /dev/null 2>&1 || ${bao} secrets enable -path=intermediate-ca -max-lease-ttl=43800h pki
${bao} list intermediate-ca/issuers > /dev/null 2>&1 ||
  ${bao} write -field=csr intermediate-ca/intermediate/generate/internal common_name='Intermediate CA' ${KEY} |
  ${baoWithInput} write -field=certificate root-ca/root/sign-intermediate csr=- format=pem_bundle ttl=43800h |
  ${baoWithInput} write intermediate-ca/intermediate/set-signed certificate=- > /dev/null
${bao} write intermediate-ca/roles/kubernetes-vault allowed_domains='kubernetes-vault,kubernetes-vault-*' allow_glob_domains=true client_flag=false ${role} max_ttl=24h > /dev/null
${bao} write intermediate-ca/roles/prometheus allowed_domains=prometheus server_flag=false ${role} max_ttl=720h > /dev/null
${baoWithInput} policy write prometheus - < deploy/secured-external-ca/policies/prometheus.hcl`,
  };
}
