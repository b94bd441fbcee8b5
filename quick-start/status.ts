import { get, type Kubectl } from './kubectl.ts';
import { markOf, THE_NAMESPACES } from './namespaces.ts';
import { falseIfRefused } from './steps.ts';
import { Vault } from './vault.ts';
import { APP_LOGS, accessorsIn, getWorkload, judgeRollout, type Workload } from './workloads.ts';

/** One line of the status. It has remedies if something is wrong. */
type Finding = readonly [what: string, ...remedies: string[]];

interface Lease {
  readonly spec: { holderIdentity?: string; renewTime?: string; leaseDurationSeconds?: number };
}

interface PodEvent {
  readonly reason: string;
  readonly message: string;
  readonly involvedObject: { readonly name: string };
  readonly lastTimestamp?: string | null;
  readonly eventTime?: string | null;
}

const UP_AGAIN = 'run `up` again: it adds what is missing';
const DOCTOR =
  'look for the cause: kubectl exec -n kubernetes-vault deploy/kubernetes-vault -- kubernetes-vault doctor';

/** Reads the state of the installation, and changes nothing. `now` is the time of day in milliseconds. */
export async function* status(kubectl: Kubectl, now: number): AsyncIterable<Finding> {
  if (!(await get(kubectl, THE_NAMESPACES)).some(markOf)) {
    return yield ['the quick start is not installed here', 'run `up`'];
  }
  const vault = await getWorkload(kubectl, 'vault');
  const apps = await getWorkload(kubectl, 'sample-app');

  yield ofWorkload('Vault', vault);
  const content = await contentOf(kubectl, vault).catch(() => undefined);
  if (content === undefined) {
    yield ['Vault does not answer', 'its log: kubectl logs -n vault deploy/vault', UP_AGAIN];
  } else if (content.hasRole) {
    yield ['Vault has the AppRole sample-app'];
  } else {
    yield ['Vault is empty: in development mode it forgets everything when it restarts', UP_AGAIN];
  }

  yield ofWorkload('controllers', await getWorkload(kubectl, 'kubernetes-vault'), DOCTOR);
  yield await ofLeader(kubectl, now);
  yield ofWorkload('sample app', apps, DOCTOR);
  yield* await ofPods(kubectl, apps, content?.accessors);
}

function ofWorkload(name: string, workload: Workload, ...more: readonly string[]): Finding {
  const { state, what, remedies = [UP_AGAIN] } = judgeRollout(workload);
  return state === 'ready' ? [`${name}: ${what}`] : [`${name}: ${what}`, ...remedies, ...more];
}

async function contentOf(kubectl: Kubectl, { deployment, pods }: Workload) {
  if (pods.length === 0) return undefined;
  const [program] = deployment?.spec.template.spec.containers[0]?.command ?? [];
  const vault = new Vault(program === 'vault' ? 'vault' : 'bao');
  const accessors = await vault.accessors(kubectl);
  const hasRole = vault.answers('read auth/approle/role/sample-app');
  return { accessors, hasRole: await hasRole(kubectl).catch(falseIfRefused) };
}

async function ofLeader(kubectl: Kubectl, now: number): Promise<Finding> {
  const theLease = 'lease kubernetes-vault -n kubernetes-vault --ignore-not-found';
  const [lease] = await get<Lease>(kubectl, theLease);
  const { holderIdentity, renewTime = '', leaseDurationSeconds = 0 } = lease?.spec ?? {};
  if (!holderIdentity) return ['there is no leader: no controller holds the Lease', DOCTOR];
  // The pod's name, and a random part for the process.
  const [name] = holderIdentity.split('_');
  const expiry = Date.parse(renewTime) + leaseDurationSeconds * 1_000;
  // A Lease that has expired by less than a minute may only show that clocks differ.
  if (now - expiry < 60_000) return [`${name} is the leader`];
  return [`there is no leader: ${name} no longer renews the Lease`, DOCTOR];
}

async function ofPods(kubectl: Kubectl, { pods }: Workload, knownAccessors?: readonly string[]) {
  // A pod without a log yet must not hide the rest, so the exit code does not count.
  const accessors = accessorsIn((await kubectl(APP_LOGS.args)).stdout);
  const timeOf = (event: PodEvent) => event.eventTime ?? event.lastTimestamp ?? '';
  const events = (await get<PodEvent>(kubectl, 'events -n sample-app'))
    .filter(({ reason }) => reason.startsWith('Vault'))
    .toSorted((one, other) => (timeOf(one) < timeOf(other) ? -1 : 1));

  return pods.map(({ metadata: { name }, status: { phase } }): Finding => {
    const event = events.findLast(({ involvedObject }) => involvedObject.name === name);
    const said = event ? ` · ${event.reason}: ${event.message}` : '';
    const accessor = accessors.get(name);
    if (accessor === undefined) {
      const look = `kubectl describe pod -n sample-app ${name}`;
      return [`${name}: ${phase}, has no token${said}`, look, `${DOCTOR} pod sample-app/${name}`];
    }
    const isLost = knownAccessors !== undefined && !knownAccessors.includes(accessor);
    if (isLost) return [`${name}: Vault no longer knows its token`, UP_AGAIN];
    return [`${name}: has the token with accessor ${accessor}${said}`];
  });
}
