import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ENV_VOLUME } from '../src/pod/secrets/plan/references.ts';
import { ANNOTATION } from '../src/shared/wire/annotations.ts';
import { encodeToken } from '../src/shared/wire/termination.ts';
import { injected, policyWith, prepareInitContainer } from '../test/support/inject/inject.ts';
import { builtProgram } from '../test/support/installation/programs.ts';
import { aPod } from '../test/support/kube/pods.ts';
import { variablesFromFiles } from '../test/support/kubelet/app-variables.ts';
import { PodOnNode } from '../test/support/kubelet/pod-on-node.ts';
import { podWriter } from '../test/support/kubelet/pod-writer.ts';
import { Program } from '../test/support/program.ts';
import { freePort } from '../test/support/real/process/free-port.ts';
import { NAMESPACES, type Part } from './cast.ts';
import type { Cluster, Servers } from './cluster.ts';
import { manifestOf, NAMESPACE_ROLES } from './secrets.ts';

const INIT_CONTAINER = 'kubernetes-vault';
/** All pods share it, on different ports: macOS has no other loopback address. */
const POD_IP = '127.0.0.1';

/** A pod of the demo on its node: its init container is a real process. */
export interface PodOnStage {
  readonly part: Part;
  /** When its init container's process was started: milliseconds since the Unix epoch. */
  readonly startedAt: number;
  /** What the init container has printed. */
  printed(): string;
  /** The init container's exit code, once it has ended. */
  exitCode(): number | undefined;
  /** When `vault-token` was written, as `startedAt`. */
  tokenWrittenAt(): number | undefined;
  /** The text of `vault-token`. */
  tokenFile(): string;
  /** The variables that a kubelet would give the app, from the files that the init container has written. */
  variables(): Record<string, string>;
  /** What a person does who finds that the annotation names the wrong role. */
  askForOwnRole(): Promise<void>;
  /** Deletes the pod once its init container has ended. */
  remove(): Promise<void>;
}

/**
 * Does what a user (creates the pod) and a kubelet (runs it, reports what happens) would.
 * @param volumes the folder for the pods' volumes
 */
export async function enter(part: Part, cluster: Cluster, volumes: string): Promise<PodOnStage> {
  const { namespace, name, annotatedRole } = part;
  const writer = podWriter(cluster.api);
  const port = await freePort(POD_IP);
  const pod = aPod({ namespace, name })
    .annotated(namespace, INIT_CONTAINER)
    .withNamespaceRole(annotatedRole)
    .withInitPort(port)
    .withIp(POD_IP);
  await writer.create(pod);
  const node = new PodOnNode(pod, writer);
  await node.report((reported) => reported.pending());

  // The init container finds the volumes of references in the folder `volumes`, beside that of the annotations.
  const root = join(volumes, namespace, name);
  const folderOf = (volumeName: string) => join(root, 'volumes', volumeName);
  const volume = folderOf('kubernetes-vault');
  for (const folder of [volume, folderOf(ENV_VOLUME)]) mkdirSync(folder, { recursive: true });
  const admitted = cluster.admitted.get(namespace);
  const environment = prepareInitContainer(admitted, join(root, 'annotations'));
  const own = {
    POD_NAME: name,
    CREDENTIALS_PATH: volume,
    VAULT_LOGIN_TOKEN_FILE: join(root, 'token'),
    LISTEN_ADDRESS: POD_IP,
    LISTEN_PORT: String(port),
  };
  writeFileSync(own.VAULT_LOGIN_TOKEN_FILE, cluster.issuer.token({ namespace }), { mode: 0o600 });
  const startedAt = Date.now();
  const program = new Program({
    name: `${namespace}/${name}`,
    file: builtProgram('kubernetes-vault-init'),
    // No kubelet restarts an init container that has given up.
    environment: { ...environment, ...own, TIMEOUT: '24h' },
  });
  let exitCode: number | undefined;
  const file = join(volume, 'vault-token');
  await node.runs({ ended: program.ended, message: () => terminationMessage(file) });
  void node.ended.then((code) => {
    exitCode = code;
  });
  return {
    part,
    startedAt,
    printed: () => program.printed,
    exitCode: () => exitCode,
    tokenWrittenAt: () => statSync(file, { throwIfNoEntry: false })?.mtimeMs,
    tokenFile: () => readFileSync(file, 'utf8'),
    variables: () => variablesFromFiles(admitted.spec.containers[0], folderOf),
    remove: () => node.ended.then(() => writer.remove(pod, 0)),
    askForOwnRole: () => writer.change(pod, { annotations: { [ANNOTATION.approle]: namespace } }),
  };
}

/**
 * A pod of each team, as the chart's admission policy changes it. This is done beforehand, because evaluating the
 * policy would hold up the embedded servers, which run in this process.
 */
export async function admitTeams({
  vaultAddr,
  vaultCaFile,
}: Servers): Promise<Cluster['admitted']> {
  const policy = policyWith({
    // The demo shows the token, too.
    env: { VAULT_ADDR: vaultAddr, VAULT_CACERT: vaultCaFile, WRITE_TOKEN: 'true' },
    namespaceRoles: NAMESPACE_ROLES,
    fromVault: `${NAMESPACE_ROLES.folder}/{namespace}`,
    renew: false,
  });
  const admit = async (namespace: string) =>
    [namespace, await injected(policy, manifestOf(namespace))] as const;
  return new Map(await Promise.all(NAMESPACES.map(admit)));
}

/** Outside of a container, the program has no /dev/termination-log to write this to. */
function terminationMessage(tokenFile: string): string | undefined {
  if (!existsSync(tokenFile)) return undefined;
  const { accessor, leaseDuration } = JSON.parse(readFileSync(tokenFile, 'utf8'));
  return encodeToken({ accessor, ttlSeconds: leaseDuration });
}
