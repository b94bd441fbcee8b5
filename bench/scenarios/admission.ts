import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { type ControlPlane, startControlPlane } from '../../test/support/real/control-plane.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import {
  admit,
  createNamespace,
  installPolicies,
  shufflePolicies,
  startInjector,
} from '../admission/contenders.ts';
import { REQUESTS, type Request } from '../admission/requests.ts';
import type { Figure, Values } from '../report/figure.ts';
import { median } from '../report/statistics.ts';
import { monotonicMs } from '../rig/monotonic.ts';
import { usageOf } from '../rig/process-usage.ts';
import type { Subject } from '../subjects/subject.ts';
import type { Scenario } from './scenario.ts';

const TURNS = 100;
const WITHOUT = 'without-policies';
const THEIRS = 'with-injector';
const QUANTITIES = { time: 'time', cpu: 'CPU' } as const;
const KINDS = Object.entries<Request>(REQUESTS);

function figuresOf(kind: string, request: Request): Figure[] {
  return Object.entries(QUANTITIES).flatMap(([quantity, name]): Figure[] => {
    const [id, label] = [`${kind}-${quantity}`, `${request.label}: added ${name}`];
    const ours: Figure = { id, label, unit: 'ms', program: 'kubernetes-vault' };
    if (request.theirs === undefined) return [ours];
    return [ours, { ...ours, id: `their-${id}`, program: 'Vault Agent Injector' }];
  });
}

/** What the admission policies cost a pod and its Deployment, beside the Vault Agent Injector's webhook. */
export const admission: Scenario = {
  name: 'admission',
  title: 'Admission of a pod',
  method:
    'The usual pod has two containers, five volumes, one annotation and 30 environment variables, 6 of which use ' +
    '`secretKeyRef`. The large pod has five such containers. Each object is created in a dry run, in turn in three ' +
    'namespaces of one API server: one that nothing selects, one for all of the chart’s admission policies, and one ' +
    'for the webhook of the Vault Agent Injector (vault-k8s), which runs on the same machine. Each run takes the ' +
    `median of the differences in ${TURNS} such turns. The order of the policies is random and affects their cost, ` +
    'so it is shuffled every second. CPU time is that of the API server plus that of the webhook, and depends less ' +
    'on the machine’s load than elapsed time does. For a pod without an owner, the policies evaluate one more ' +
    'condition. The pod with a secret has an owner, and gets a sidecar. It requests one environment variable, or ' +
    'one file from the Injector. The Injector’s webhook sees no Deployments, and warns of no mistakes.',
  figures: [
    ...[
      { id: 'without-time', label: 'without the policies: request → answer' },
      { id: 'without-cpu', label: 'without the policies: CPU' },
    ].map((figure): Figure => ({ ...figure, unit: 'ms', program: 'kubernetes-vault' })),
    ...KINDS.flatMap(([kind, request]) => figuresOf(kind, request)),
  ],
  withoutFloor: true,
  runSeconds: 20,
  require: () => findBinary('vault-k8s'),
  async prepare(lab) {
    await using undo = new AsyncDisposableStack();
    const plane = undo.use(await startControlPlane());
    await createNamespace(plane, WITHOUT);
    const injector = await startInjector(plane, THEIRS, lab.folder(), undo);
    const installed = new Map<string, Promise<void>>();
    const kept = undo.move();
    return {
      async measure({ role, name, dist }: Subject) {
        assert.ok(dist, `${name} has no policies`);
        await installed.getOrInsertComputed(role, () =>
          installPolicies(plane, role, dirname(dist)),
        );
        return measure(plane, injector.pid, role);
      },
      [Symbol.asyncDispose]: () => kept.disposeAsync(),
    };
  },
};

type Cost = Record<keyof typeof QUANTITIES, number>;

async function measure(plane: ControlPlane, injectorPid: number, ours: string): Promise<Values> {
  const costOf = async (namespace: string, object: KubeObject, getsContainer = false) => {
    const pids = [plane.apiServerPid, ...(namespace === THEIRS ? [injectorPid] : [])];
    const cpuMs = () => pids.reduce((sum, pid) => sum + usageOf(pid).cpuMs, 0);
    const [cpuBefore, startedAt] = [cpuMs(), monotonicMs()];
    const { spec } = await admit(plane, namespace, object);
    const cost: Cost = { time: monotonicMs() - startedAt, cpu: cpuMs() - cpuBefore };
    assert.equal(spec.initContainers?.length !== object.spec.initContainers?.length, getsContainer);
    return cost;
  };
  const samples = new Map<string, number[]>();
  const note = (id: string, value: number) => samples.getOrInsert(id, []).push(value);
  const compare = async (id: string, namespace: string, object: KubeObject, request: Request) => {
    const without = await costOf(WITHOUT, object);
    const cost = await costOf(namespace, object, request.getsContainer);
    for (const quantity of ['time', 'cpu'] as const) {
      note(`${id}-${quantity}`, cost[quantity] - without[quantity]);
      if (id === 'owned') note(`without-${quantity}`, without[quantity]);
    }
  };
  for (let turn = 0; turn < TURNS; turn += 1) {
    if (turn % 4 === 0) await shufflePolicies(plane);
    for (const [kind, request] of KINDS) {
      await compare(kind, ours, request.ours, request);
      if (request.theirs) await compare(`their-${kind}`, THEIRS, request.theirs, request);
    }
  }
  return Object.fromEntries([...samples].map(([id, values]) => [id, median(values)]));
}
