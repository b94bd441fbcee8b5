/** An API server that makes up the objects of the usual mix when it is asked. The tests' embedded server keeps the Lease. */
import { decodeWorkload } from '../../src/controller/workloads/observe/workload-facts.ts';
import { type Clock, systemRandom } from '../../src/shared/base/clock.ts';
import {
  encodeExpiry,
  encodeRevisions,
  RECORD_KEY,
} from '../../src/shared/wire/revision-record.ts';
import { createApiServer } from '../../test/embedded/api-server/api-server.ts';
import { apiHandler } from '../../test/embedded/api-server/handler.ts';
import { KINDS } from '../../test/embedded/api-server/kinds.ts';
import { type Handler, type Responder, sendJson } from '../../test/embedded/exchange.ts';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import {
  CREATED_AT,
  deploymentOf,
  type PodMaker,
  type PodState,
  type Workload,
  workloadIn,
  workloadsOf,
} from './objects.ts';
import type { Servers } from './servers.ts';
import { HOME } from './settings.ts';
import { deliveredTo, standInVault } from './stand-in-vault.ts';

const NODE = { status: { nodeInfo: { kubeletVersion: 'v1.37.0' } } };
const DENIED = { message: 'the controllers of kubernetes-vault may change only one annotation' };

export function standIns(count: number, makePod: PodMaker, clock: Clock): Servers {
  const embedded = createApiServer(clock, systemRandom);
  embedded.create(KINDS.namespaces, '', { metadata: { name: HOME.namespace } });
  const others = apiHandler(embedded);
  const pods = new Pods(count, makePod);
  const deployment = deploymentHandler();
  const records = recordsOf(workloadsOf(count), clock.wallClock());

  const kube: Handler = (request, responder) => {
    const { pathname: path, searchParams: query } = new URL(request.url, 'https://kubernetes');
    const answer = (body: object) => sendJson(responder, 200, body);
    if (path === '/api/v1/pods')
      return query.has('watch') ? pods.watch(query, responder) : answer(pods.list(query));
    if (path === '/api/v1/nodes') return answer({ items: [NODE] });
    if (path === '/api/v1/configmaps')
      return answer({ metadata: { resourceVersion: '1' }, items: records });
    if (path.includes('/deployments/')) return deployment(request, responder);
    if (request.method !== 'GET' && /\/(events|configmaps)\b/.test(path))
      return answer(JSON.parse(request.body));
    others(request, responder);
  };
  return {
    kube,
    ...standInVault(),
    tokens: { kube: 'bench', vault: 'bench' },
    report: async (pod, state) => pods.report(pod, state),
    [Symbol.asyncDispose]: async () => {},
  };
}

class Pods {
  readonly #states: PodState[];
  readonly #versions: number[];
  readonly #make: PodMaker;
  readonly #watches = new Set<Responder>();
  #version = 100_000_000;

  constructor(count: number, make: PodMaker) {
    this.#states = Array(count).fill('running');
    this.#versions = this.#states.map(() => ++this.#version);
    this.#make = make;
  }

  list(query: URLSearchParams): object {
    const selector = query.get('fieldSelector') ?? '';
    const isSelected = (state: PodState | undefined) =>
      !selector.includes(state === 'waiting' ? 'phase!=Pending' : 'phase=Pending');
    const limit = Number(query.get('limit'));
    const items: KubeObject[] = [];
    let next = Number(query.get('continue'));
    for (; next < this.#states.length && items.length < limit; next += 1) {
      if (isSelected(this.#states[next])) items.push(this.#pod(next));
    }
    const rest = next < this.#states.length && { continue: String(next) };
    return { metadata: { resourceVersion: String(this.#version), ...rest }, items };
  }

  watch(query: URLSearchParams, responder: Responder): void {
    responder.start(200, { 'content-type': 'application/json' });
    const since = Number(query.get('resourceVersion'));
    for (const [pod, version] of this.#versions.entries()) {
      if (version > since) responder.write(this.#event(pod));
    }
    this.#watches.add(responder);
    responder.onGone(() => this.#watches.delete(responder));
  }

  report(pod: number, state: PodState): void {
    this.#states[pod] = state;
    this.#versions[pod] = ++this.#version;
    for (const watch of this.#watches) watch.write(this.#event(pod));
  }

  #event(pod: number): Buffer {
    return Buffer.from(`${JSON.stringify({ type: 'MODIFIED', object: this.#pod(pod) })}\n`);
  }

  #pod(pod: number): KubeObject {
    const object = this.#make(pod, this.#states[pod] ?? 'running', deliveredTo(pod));
    object.metadata.resourceVersion = String(this.#versions[pod]);
    return object;
  }
}

/** Keeps only the Deployments that were patched. The leader's only dry run is its check of the guard. */
function deploymentHandler(): Handler {
  const patched = new Map<string, KubeObject>();
  return ({ method, url, body }, responder) => {
    if (url.includes('dryRun')) return sendJson(responder, 403, { kind: 'Status', ...DENIED });
    const workload = workloadIn(url);
    const deployment = patched.get(workload.name) ?? deploymentOf(workload);
    if (method === 'PATCH') {
      const { annotations } = JSON.parse(body).spec.template.metadata;
      Object.assign(deployment.spec.template.metadata.annotations, annotations);
      deployment.status.updatedReplicas = 0;
      patched.set(workload.name, deployment);
    }
    sendJson(responder, 200, deployment);
  };
}

/** The ConfigMaps that an earlier leader would have left. */
function recordsOf(workloads: readonly Workload[], now: number): object[] {
  const withRollouts = workloads.filter(({ hasSidecar }) => !hasSidecar);
  const byNamespace = Map.groupBy(withRollouts, ({ namespace }) => namespace);
  return Array.from(byNamespace, ([namespace, own]) => ({
    metadata: { namespace },
    data: { [RECORD_KEY]: encodeExpiry(now + 24 * 3_600_000) + own.map(recordLine).join('') },
  }));
}

function recordLine(workload: Workload): string {
  const owner = { ...workload, kind: 'Deployment' };
  const { template, release } = decodeWorkload(owner, deploymentOf(workload));
  const versions = workload.secrets.map((name) => ({
    path: `secret/${name}`,
    version: 1,
    createdAt: CREATED_AT,
  }));
  const revision = {
    hash: workload.revision,
    template,
    release,
    versions,
    pins: versions,
    mounts: ['secret/'],
    hasWorked: true,
    hasFailed: false,
    completedAt: CREATED_AT,
  };
  return encodeRevisions(`Deployment/${workload.name}`, [revision]);
}
