import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ENV_VOLUME } from '../src/pod/secrets/plan/references.ts';
import { ANNOTATION } from '../src/shared/wire/annotations.ts';
import { encodeToken } from '../src/shared/wire/termination.ts';
import type { KubeObject } from '../test/support/chart/rendered-chart.ts';
import { injected, policyWith, prepareInitContainer } from '../test/support/inject/inject.ts';
import { builtProgram } from '../test/support/installation/programs.ts';
import { aPod } from '../test/support/kube/pods.ts';
import { variablesFromFiles } from '../test/support/kubelet/app-variables.ts';
import { PodOnNode } from '../test/support/kubelet/pod-on-node.ts';
import { podWriter } from '../test/support/kubelet/pod-writer.ts';
import { Program } from '../test/support/program.ts';
import { freePort } from '../test/support/real/process/free-port.ts';
import { JOB, NAMESPACES, type Part, ROLLED_OUT, WITH_SIDECAR, type Workload } from './cast.ts';
import type { Cluster, Servers } from './cluster.ts';
import { manifestOf, NAMESPACE_ROLES } from './secrets.ts';
import { podMetadata, templateOf } from './workload-objects.ts';

export const INIT_CONTAINER = 'kubernetes-vault';
const VOLUME = 'kubernetes-vault';
/** All pods share it, on different ports: macOS has no other loopback address. */
export const POD_IP = '127.0.0.1';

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

  const admitted = cluster.admitted.get(namespace);
  const { environment, folderOf } = prepareNode({ ...part, port }, admitted, cluster, volumes);
  const startedAt = Date.now();
  const program = new Program({
    name: `${namespace}/${name}`,
    file: builtProgram('kubernetes-vault-init'),
    environment,
  });
  let exitCode: number | undefined;
  const file = join(folderOf(VOLUME), 'vault-token');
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

/** Creates a pod's volumes, as a kubelet does, and returns the environment of its init container. */
export function prepareNode(
  { namespace, name, port }: Pick<Part, 'namespace' | 'name'> & { readonly port: number },
  admitted: KubeObject,
  cluster: Cluster,
  volumes: string,
): { environment: Record<string, string>; folderOf(volume: string): string } {
  // The init container finds the volumes of references in the folder `volumes`, beside that of the annotations.
  const root = join(volumes, namespace, name);
  const folderOf = (volume: string) => join(root, 'volumes', volume);
  for (const volume of [VOLUME, ENV_VOLUME]) mkdirSync(folderOf(volume), { recursive: true });
  const tokenFile = join(root, 'token');
  writeFileSync(tokenFile, cluster.issuer.token({ namespace }), { mode: 0o600 });
  const environment = {
    ...prepareInitContainer(admitted, join(root, 'annotations')),
    POD_NAME: name,
    CREDENTIALS_PATH: folderOf(VOLUME),
    VAULT_LOGIN_TOKEN_FILE: tokenFile,
    LISTEN_ADDRESS: POD_IP,
    LISTEN_PORT: String(port),
    // No kubelet restarts an init container that has given up.
    TIMEOUT: '24h',
  };
  return { environment, folderOf };
}

/**
 * A pod of each team and each workload, as the chart's admission policy changes it. This is done beforehand, because evaluating the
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
    minRefresh: '1s',
  });
  const admit = async (namespace: string) =>
    [namespace, await injected(policy, manifestOf(namespace))] as const;
  const admitPodOf = async (workload: Workload) => {
    const { namespace, name } = workload;
    const template = templateOf(workload);
    const { metadata } = podMetadata(workload, template);
    const pod = { kind: 'Pod', metadata: { ...metadata, namespace, name }, spec: template.spec };
    return [name, await injected(policy, pod)] as const;
  };
  const workloads = [JOB, ROLLED_OUT, WITH_SIDECAR];
  return new Map(await Promise.all([...NAMESPACES.map(admit), ...workloads.map(admitPodOf)]));
}

/** Outside of a container, the program has no /dev/termination-log to write this to. */
function terminationMessage(tokenFile: string): string | undefined {
  if (!existsSync(tokenFile)) return undefined;
  const { accessor, leaseDuration } = JSON.parse(readFileSync(tokenFile, 'utf8'));
  return encodeToken({ accessor, ttlSeconds: leaseDuration });
}
