import { selfSignedCertificate } from '../../pod/server/self-signed-certificate.ts';
import { startServer } from '../../pod/server/server.ts';
import { inBackground } from '../../shared/base/background.ts';
import { pause, type Timing } from '../../shared/base/clock.ts';
import { messageOf } from '../../shared/base/errors.ts';
import { readText } from '../../shared/base/keep-fresh.ts';
import type { Logger } from '../../shared/base/logger.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import { serviceAccountDir } from '../../shared/kube/api/credentials.ts';
import {
  Readiness,
  type ReadinessCheck,
  startHealthServer,
} from '../../shared/telemetry/health.ts';
import { untrustedCertificateHandler } from '../../shared/vault/ca/trust.ts';
import { readCredential } from '../../shared/vault/own-token/sources.ts';
import { loginKubernetes } from '../../shared/vault/token.ts';
import { EXPIRY_PATH, encodeExpiry } from '../../shared/wire/expiry.ts';
import { CLUSTER_WRITER_PORT } from '../../shared/wire/vault-secret.ts';
import { ClusterWriter } from '../../writer/cluster/cluster-writer.ts';
import { connectToCluster } from '../../writer/cluster/connect.ts';
import { HeldLogin } from '../../writer/cluster/held-login.ts';
import { objectsApi } from '../../writer/cluster/objects-api.ts';
import { servedNamespaces } from '../../writer/cluster/served.ts';
import { watchNamespaces, watchObjects } from '../../writer/cluster/watches.ts';
import { ListCheck } from '../../writer/list-check.ts';
import { prepareConnections } from '../vault-connections.ts';
import type { WriterSettings } from './settings.ts';

interface ProcessDeps extends Timing {
  readonly variables: Environment;
  readonly logger: Logger;
}

/** The leader doesn't verify the certificate, because nothing in the answer is secret. */
const CERTIFICATE_MS = 365 * 86_400_000;
const LOGIN_RETRY_MS = 2_000;

/**
 * Puts the parts of the cluster's writer together and starts them.
 * @throws Error if a port is in use, or Vault's CA can't be fetched
 */
export async function startWriter(
  settings: WriterSettings,
  process: ProcessDeps,
): Promise<AsyncDisposable> {
  const { variables, logger: log, clock, random } = process;
  await using starting = new AsyncDisposableStack();
  const connections = starting.use(new DisposableStack());
  const { trust, connect } = prepareConnections({ ...process, settings }, connections);
  const vault = connect({ onEnd: untrustedCertificateHandler(trust, clock, log) }).client;
  const { mount, role, jwtFile = `${serviceAccountDir(variables)}/token` } = settings.login;
  const own = new HeldLogin(process, vault, async () => {
    await trust.ready;
    return loginKubernetes(vault, { mount, role, jwt: await readCredential(jwtFile, readText) });
  });
  const { kube, api } = connectToCluster(variables, clock);
  connections.defer(() => kube.close());
  const listCheck = new ListCheck({ api, clock }, settings.configMap, settings.own);
  const writer = new ClusterWriter({
    ...{ clock, random, log, settings, api, vault, own },
    objects: objectsApi(kube, process, variables['HOSTNAME']),
    isReplaced: (_, freshness) => listCheck.isReplaced(freshness),
    isServed: servedNamespaces(settings),
    vaultAddress: settings.vault.address,
    ownRole: role,
    ownNamespace: settings.kubernetes.serviceNamespace,
    roles: settings.namespaceRoles,
    access: settings.namespaceRoles,
    secrets: settings.secrets,
  });
  starting.use(writer);

  const watchDeps = { kube, clock, random, log };
  const checks = [
    starting.use(awaitLogin(own, process)),
    starting.use(watchObjects(watchDeps, writer)),
  ];
  if (Object.keys(settings.secrets).length > 0)
    checks.push(starting.use(watchNamespaces(watchDeps, writer)));
  const host = variables['LISTEN_ADDRESS'];
  const health = { address: host, port: settings.health.port, portKey: 'health.port' };
  starting.use(await startHealthServer(health, checks, log));
  starting.use(await serveLeader(writer, host, process));
  return starting.move();
}

/** The writer isn't ready before its own login has worked once, so an upgrade that breaks it leaves the old pod running. */
function awaitLogin(own: HeldLogin, { clock, logger }: ProcessDeps): ReadinessCheck & Disposable {
  const readiness = new Readiness<'login'>('not logged in yet');
  const task = inBackground(async (signal) => {
    for (let logged: string | undefined; ; await pause(clock, LOGIN_RETRY_MS, signal)) {
      const error = await own.get().then(
        () => undefined,
        (thrown: unknown) => new Error(messageOf(thrown)),
      );
      readiness.trouble('login', error);
      if (error === undefined) return readiness.seen();
      if (error.message !== logged)
        logger.error({}, `the writer cannot log in to Vault: ${error.message}`);
      logged = error.message;
    }
  });
  return { ...task, name: 'vault-login', state: () => readiness.state() };
}

async function serveLeader(
  writer: ClusterWriter,
  host: string | undefined,
  { clock, logger: log }: ProcessDeps,
): Promise<Disposable> {
  const subject = { addresses: [], now: clock.wallClock(), validForMs: CERTIFICATE_MS };
  const identity = selfSignedCertificate(subject);
  const server = await startServer({ host, port: CLUSTER_WRITER_PORT, identity, log });
  server.serve(EXPIRY_PATH, ({ headers }) => {
    const { expiry, failing } = writer.report();
    return { status: 200, type: 'application/json', body: encodeExpiry(expiry, headers, failing) };
  });
  return server;
}
