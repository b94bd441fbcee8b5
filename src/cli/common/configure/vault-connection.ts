/** Finds out how the controllers and the pods will connect to Vault, and tries it from this machine. */
import { rootCertificates } from 'node:tls';
import type { Clock } from '../../../shared/base/clock.ts';
import { messageOf } from '../../../shared/base/errors.ts';
import { certificateBundle } from '../../../shared/base/pem.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { Environment, ReadFile } from '../../../shared/base/user-text.ts';
import { routesOf } from '../../../shared/vault/client/http-agents.ts';
import { isUntrusted } from '../../../shared/vault/client/http-round-trip.ts';
import { createVaultClient } from '../../../shared/vault/client/vault-client.ts';
import {
  isVaultError,
  type VaultError,
  vaultFailure,
} from '../../../shared/vault/client/vault-error.ts';
import {
  parseMountPath,
  parseServerName,
  readVaultAddress,
  type VaultAddress,
} from '../../../shared/wire/vault-address.ts';
import { SetupError, type SetupOptions } from '../access/options/options.ts';
import { PUBLIC_CAS } from '../access/options/table.ts';
import type { SetupPlan } from '../access/plan.ts';
import type { Server } from '../caller/server.ts';

const THIS_MACHINE = /^(?:(?:.+\.)?localhost\.?|127(?:\.\d+){3}|0\.0\.0\.0|\[::1?\])$/;

/** Each flag for the pods defaults to the administrator's own variable. */
export function findVault(
  options: SetupOptions,
  server: Server,
  readFile: ReadFile,
): SetupPlan['vault'] {
  const written = server.get('ADDR');
  if (!written) throw new SetupError("set VAULT_ADDR to Vault's address");
  const address = addressIn(server.nameOf('ADDR'), written);
  const own = { address: address.text, namespace: namespaceOf(server) };
  // The removal writes no values, so it needs nothing of what follows.
  if (options.remove) return { ...own, addressForPods: address.text };

  const { podVaultAddr, podVaultCacert, podVaultServerName } = options;
  const { text: addressForPods, url } =
    podVaultAddr === undefined ? address : addressIn('--pod-vault-addr', podVaultAddr);
  if (THIS_MACHINE.test(url.hostname)) {
    throw new SetupError(
      `pods cannot reach Vault at ${addressForPods}: name the address that they use, as in --pod-vault-addr https://vault.vault:8200`,
    );
  }
  if (url.protocol === 'http:') return { ...own, addressForPods };

  const caFile = podVaultCacert ?? server.get('CACERT');
  const caSource = podVaultCacert === undefined ? server.nameOf('CACERT') : '--pod-vault-cacert';
  const serverName = podVaultServerName ?? serverNameOf(server);
  return {
    ...own,
    addressForPods,
    ca:
      caFile && podVaultCacert !== PUBLIC_CAS
        ? certificatesIn(caSource, caFile, readFile)
        : undefined,
    serverName: serverName === url.hostname ? undefined : serverName,
  };
}

function addressIn(source: string, written: string): VaultAddress {
  const address = readVaultAddress(written);
  if ('message' in address) throw new SetupError(`${source} ${address.message}`);
  return address;
}

function namespaceOf(server: Server): string | undefined {
  const written = server.get('NAMESPACE');
  if (!written) return undefined;
  const namespace = parseMountPath(written);
  if (namespace !== undefined) return namespace;
  throw new SetupError(`${server.nameOf('NAMESPACE')} is not a path like admin/team`);
}

function serverNameOf(server: Server): string | undefined {
  const written = server.get('TLS_SERVER_NAME');
  if (!written) return undefined;
  const name = parseServerName(written);
  if (name !== undefined) return name;
  throw new SetupError(
    `${server.nameOf('TLS_SERVER_NAME')} is not a host name without a scheme and a port`,
  );
}

/** Only the certificates: the file may hold a private key too. */
function certificatesIn(source: string, file: string, readFile: ReadFile): string {
  try {
    return certificateBundle(readFile(file));
  } catch (error) {
    throw new SetupError(`cannot use ${source} (${sanitize(file)}): ${messageOf(error)}`);
  }
}

/** The pods' address is often unreachable from a laptop, so `setup` does not wait long for it. */
const DEADLINE_MS = 3_000;

/**
 * Connects as a pod will: a pod has neither this machine's CAs nor its VAULT_SKIP_VERIFY. Returns a warning if that
 * fails, and a note if this machine can't reach the listener that pods use.
 */
export async function checkPodConnection(
  { address, addressForPods, ca, serverName }: SetupPlan['vault'],
  variables: Environment,
  clock: Clock,
): Promise<{ readonly message?: string; readonly isUntrusted?: true }> {
  const { protocol, hostname } = new URL(addressForPods);
  if (protocol === 'http:')
    return { message: `warning: pods will reach Vault without TLS, at ${addressForPods}` };
  const name = serverName ?? hostname.replace(/^\[|\]$/g, '');
  const connection = {
    ca: ca ?? rootCertificates.join('\n'),
    serverName: name,
    routes: routesOf(variables),
  };
  const failureAt = async (at: string): Promise<VaultError | undefined> => {
    const client = createVaultClient({ address: at, ...connection }, clock);
    const request = { name: 'ask Vault', method: 'GET', path: 'sys/seal-status' } as const;
    const answer = await client.send(request, { deadlineMs: DEADLINE_MS }).catch(vaultFailure);
    client.close();
    return isVaultError(answer) && answer.kind === 'unreachable' ? answer : undefined;
  };
  const expected = `pods will expect a certificate for ${name} from ${ca ? 'the given CA' : 'a public CA'}`;
  const flags =
    'For another CA, pass --pod-vault-cacert FILE, and for another name, --pod-vault-server-name NAME';

  // A port-forward ends at the listener that pods use, whatever its name on this machine.
  const own = new URL(address);
  const isForwarded = own.protocol === 'https:' && THIS_MACHINE.test(own.hostname);
  const failure = await failureAt(isForwarded ? address : addressForPods);
  if (failure === undefined) return {};
  if (isUntrusted(failure.cause)) {
    const message = `warning: ${expected}, and will refuse Vault's: ${failure.detail}. ${flags}`;
    return { message, isUntrusted: true };
  }
  // VAULT_ADDR may be an ingress with a certificate of its own. Only a valid one for the pods' own host proves anything.
  const mayProve =
    !isForwarded &&
    own.protocol === 'https:' &&
    address !== addressForPods &&
    serverName === undefined;
  if (mayProve && (await failureAt(address)) === undefined) return {};
  return {
    message: `note: ${expected}. That could not be checked from this machine (${failure.detail}). ${flags}`,
  };
}
