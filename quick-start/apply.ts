/** The installation itself, which is the same as in docs/start/install.md: an access file, and `kubernetes-vault apply`. */
import { LOAD_IMAGES } from './advice.ts';
import { MARK } from './cluster.ts';
import type { Options } from './command-line.ts';
import { commandsFor, type Step } from './shell.ts';

/** The directory of the access file and the values. */
export const FILES = 'dist/quick-start';

function accessFile({ kind, imagePrefix }: Options): string {
  const vault =
    kind === 'secured'
      ? 'pod-vault-addr: https://vault.vault:8200\npod-vault-cacert: ca.crt'
      : 'pod-vault-addr: http://vault.vault:8200';
  return `# \`up\` rewrites this file, so copy it for your own installation. docs/reference/setup.md lists all keys.
${imagePrefix ? `registry: ${imagePrefix}\n` : ''}cluster: quick-start
namespaces: [sample-app]
# Only because apply reaches this Vault through kubectl port-forward, and Vault can't reach the cluster's issuer.
${vault}
copy-keys: true`;
}

const METRICS_OVER_TLS = `
metrics:
  tls: {vaultMount: intermediate-ca, vaultRole: kubernetes-vault}
  clientCA: {vaultMounts: [root-ca, intermediate-ca]}`;

function ownValues({ kind }: Options): string {
  return `# By this label, \`down\` finds the chart's cluster-wide objects.
commonLabels: {${MARK}: ${kind}}
watchNamespace: ${kind === 'secured' ? '~^sample-' : 'sample-app'}
# The app sample-app uses a named AppRole. Apps that use their namespace's role don't require a rule.
authorization:
  rules:
    - {approles: [sample-app], namespaces: [sample-app], serviceAccounts: [sample-app]}${kind === 'secured' ? METRICS_OVER_TLS : ''}`;
}

export function* applyInstallation(options: Options): Iterable<Step> {
  const { kubectl, inContext, bao } = commandsFor(options);
  const isSecured = options.kind === 'secured';
  const saveCa = `
${kubectl} get configmap vault-ca -n sample-app -o 'jsonpath={.data.ca\\.crt}' > ${FILES}/ca.crt`;
  yield {
    title: `Write the access file and the chart's values into ${FILES}`,
    commands: `mkdir -p ${FILES}
cat > ${FILES}/access.yaml <<'END'
${accessFile(options)}
END
cat > ${FILES}/values.own.yaml <<'END'
${ownValues(options)}
END${isSecured ? saveCa : ''}`,
  };

  // The secured Vault serves plain HTTP only on its pod's loopback address, which a port-forward can reach.
  // Without a token in VAULT_TOKEN, apply would send the one in the user's ~/.vault-token.
  yield {
    title: 'Run `kubernetes-vault apply`, which configures Vault and installs the chart',
    commands: `(
  cd ${FILES} || exit
  token=$(${bao} print token) && [ -n "$token" ] || exit
  rm -f forward.log
  ${kubectl} port-forward -n vault deploy/vault :${isSecured ? 8202 : 8200} > forward.log &
  forward=$!
  trap 'kill $forward 2> /dev/null || true; rm forward.log' EXIT
  until address=$(grep -s -o -m 1 '127.0.0.1:[0-9]*' forward.log); do kill -0 $forward || exit; sleep 0.2; done
  VAULT_ADDR=http://$address VAULT_TOKEN=$token node ../command.mjs apply${inContext} -f access.yaml \\
    --add-policy kubernetes-vault --timeout ${options.timeout} --yes
)`,
    advice: [`if the nodes can't pull an image, ${LOAD_IMAGES}`],
  };
}
