import type { Settings } from '../config/settings.ts';
import { impersonating } from '../kube/api/credentials.ts';
import { createKubeClient, type KubeClient } from '../kube/api/kube-client.ts';
import { type Finding, hasFailed } from './finding.ts';
import { examineApiServer } from './kubernetes/api-server.ts';
import {
  examineIdentity,
  examineRight,
  type OwnService,
  rightsOfController,
  rightsOfInstaller,
} from './kubernetes/rights.ts';
import type { DoctorParts } from './parts.ts';

/** The findings about the API server, and clients for further checks. */
interface Kubernetes {
  readonly findings: readonly Finding[];
  /** Undefined if no further requests are possible. */
  readonly clients: KubeClients | undefined;
}

interface KubeClients {
  /** Impersonates the controller if `--as` is given. */
  readonly controller: KubeClient;
  /** Uses the credentials of the user who runs the doctor. */
  readonly own: KubeClient;
}

/** Checks the API server, which user it authenticates us as, and what that user may do. */
export async function examineKubernetes(parts: DoctorParts): Promise<Kubernetes> {
  const { credentials, command, settings, clock, atEnd } = parts;
  const { serviceNamespace } = settings.kubernetes;
  const as = command.as === undefined ? undefined : userOf(command.as, serviceNamespace);
  const own = atEnd.adopt(createKubeClient(credentials, clock), (client) => client.close());
  const impersonated = as === undefined ? credentials : impersonating(credentials, as);
  const controller = atEnd.adopt(createKubeClient(impersonated, clock), (client) => client.close());
  const server = await examineApiServer(credentials, clock);
  const rest = isUsable(server) ? await examineUser(parts, as, controller) : [];
  const findings = [...server, ...rest];
  return { findings, clients: isUsable(findings) ? { controller, own } : undefined };
}

/** Accepts `NAME` and `NAMESPACE/NAME` for a service account, or a user name that contains a colon. */
function userOf(account: string, home: string): string {
  if (account.includes(':')) return account;
  const [first = '', second] = account.split('/', 2);
  const [namespace, name] = second === undefined ? [home, first] : [first, second];
  return `system:serviceaccount:${namespace}:${name}`;
}

async function examineUser(
  { settings, command, inPod }: DoctorParts,
  as: string | undefined,
  client: KubeClient,
): Promise<Finding[]> {
  // Before the installation there is no service account to impersonate.
  const isAnother = !command.pre && as === undefined && !inPod;
  const found = await examineIdentity(client, { as, isAnother });
  if (hasFailed([found])) return [found];
  const { watch, serviceNamespace } = settings.kubernetes;
  const rights = command.pre
    ? rightsOfInstaller(watch, serviceNamespace)
    : rightsOfController(watch, ownService(settings));
  const reviews = rights.map((right) => examineRight(client, right));
  return [found, ...(await Promise.all(reviews))];
}

function ownService({ kubernetes, election }: Settings): OwnService {
  if (election.kind === 'lease') return kubernetes;
  return { ...kubernetes, clusterLease: `${kubernetes.service}-cluster` };
}

/** The other checks are still useful with a wrong clock or missing permissions. */
function isUsable(findings: readonly Finding[]): boolean {
  const others = ['kubernetes.clock', 'kubernetes.rights'];
  return !hasFailed(findings.filter(({ check }) => !others.includes(check)));
}
