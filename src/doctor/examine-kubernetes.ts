import type { Clock } from '../base/clock.ts';
import type { Settings } from '../config/settings.ts';
import { impersonating } from '../kube/api/credentials.ts';
import { createKubeClient, type KubeClient } from '../kube/api/kube-client.ts';
import { about, type Finding, hasFailed } from './finding.ts';
import { examineApiServer } from './kubernetes/api-server.ts';
import { checkElection, gatherElection } from './kubernetes/election.ts';
import {
  checkIdentity,
  checkRight,
  gatherIdentity,
  type OwnService,
  reviewRight,
  rightsOfController,
  rightsOfInstaller,
} from './kubernetes/rights.ts';
import type { DoctorParts } from './parts.ts';

/** The findings about the API server, and clients for further checks. */
export interface Kubernetes extends Disposable {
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
  const { credentials, command, settings, clock } = parts;
  const { serviceNamespace } = settings.kubernetes;
  const as = command.as === undefined ? undefined : userOf(command.as, serviceNamespace);
  using open = new DisposableStack();
  const own = open.adopt(createKubeClient(credentials, clock), (client) => client.close());
  const impersonated = as === undefined ? credentials : impersonating(credentials, as);
  const controller = open.adopt(createKubeClient(impersonated, clock), (client) => client.close());
  const server = await examineApiServer(credentials, clock);
  const rest = isUsable(server) ? await examineUser(parts, as, controller) : [];
  const findings = [...server, ...rest];
  const kept = open.move();
  return {
    findings,
    clients: isUsable(findings) ? { controller, own } : undefined,
    [Symbol.dispose]: () => kept.dispose(),
  };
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
  const identity = await gatherIdentity(client);
  // Before the installation there is no service account to impersonate.
  const isAnother = !command.pre && as === undefined && !inPod;
  const found = checkIdentity(identity, { as, isAnother });
  if (hasFailed([found])) return [found];
  const { watch, serviceNamespace } = settings.kubernetes;
  const rights = command.pre
    ? rightsOfInstaller(watch, serviceNamespace)
    : rightsOfController(watch, ownService(settings));
  const reviews = rights.map(async (right) => checkRight(right, await reviewRight(client, right)));
  return [found, ...(await Promise.all(reviews))];
}

function ownService({ kubernetes, election }: Settings): OwnService {
  if (election.kind === 'lease') return kubernetes;
  return { ...kubernetes, clusterLease: `${kubernetes.service}-cluster` };
}

/** Checks which controller is the leader. */
export async function examineElection(
  clients: KubeClients | undefined,
  own: OwnService,
  clock: Clock,
): Promise<Finding> {
  if (clients === undefined) {
    return about('kubernetes.election').skipped('the API server cannot be asked');
  }
  const facts = await gatherElection(clients.controller, own, clock);
  return checkElection(facts, own, clock.wallClock());
}

/** The other checks are still useful with a wrong clock or missing permissions. */
function isUsable(findings: readonly Finding[]): boolean {
  const others = ['kubernetes.clock', 'kubernetes.rights'];
  return !hasFailed(findings.filter(({ check }) => !others.includes(check)));
}
