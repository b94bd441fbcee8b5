import assert from 'node:assert/strict';
import { existsSync, readFileSync, watch, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { encodePush } from '../../src/shared/wire/push.ts';
import { post } from '../../test/support/init/post.ts';
import { type OpenBao, startOpenBao } from '../../test/support/real/openbao.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { freePort } from '../../test/support/real/process/free-port.ts';
import { kvOn } from '../../test/support/setup.ts';
import { until, within } from '../../test/support/until.ts';
import { median, ratiosByPair } from '../report/statistics.ts';
import type { Lab } from '../rig/lab.ts';
import { type PodLogin, podLoginOn } from '../rig/pod-login.ts';
import { usageOf } from '../rig/process-usage.ts';
import { type Program, startProgram } from '../rig/program.ts';
import type { Subject } from '../subjects/subject.ts';
import type { Scenario } from './scenario.ts';

const ADDRESS = '127.8.0.1';
const PAIRS = 11;
const SECRET = 'secret/data/apps/shop/db';
const FILE = 'password';
const VALUE = 'swordfish';

interface Stage {
  readonly lab: Lab;
  readonly vault: OpenBao;
  readonly login: PodLogin;
}

/** The pod's own share of its start, which the scenario `peers` can't tell from that of Kubernetes. */
export const initCpu: Scenario = {
  name: 'init-cpu',
  title: 'CPU time until a pod’s file is written, compared with the agent',
  method:
    `In each run, the sidecar of a default pod and OpenBao’s agent take turns to start, ${PAIRS} times each, as ` +
    'plain processes. Each authenticates over TLS and writes one secret to a file. The sidecar receives a push ' +
    'and uses its namespace’s role, and the agent uses its service account. The figures are the CPU time of all ' +
    'threads until the file exists. The Injector starts the agent twice in each pod, but only one start is ' +
    'counted here.',
  figures: [
    { id: 'ours', label: 'the sidecar', unit: 'ms' },
    { id: 'agent', label: 'OpenBao’s agent', unit: 'ms' },
    {
      id: 'ratio',
      label: 'ratio, as the median of the pairs',
      unit: 'times',
      target: { kind: 'absolute', atMost: 1.1 },
    },
  ],
  withoutFloor: true,
  runSeconds: 7,
  async prepare(lab) {
    await using undo = new AsyncDisposableStack();
    const stage = await setUp(lab, undo.use(await startOpenBao({ tls: true })));
    const kept = undo.move();
    return {
      async measure(subject) {
        const ours: number[] = [];
        const agent: number[] = [];
        for (let pair = 0; pair < PAIRS; pair += 1) {
          ours.push(await cpuOfSidecar(stage, subject));
          agent.push(await cpuOfAgent(stage));
        }
        return {
          ours: median(ours),
          agent: median(agent),
          ratio: median(ratiosByPair(ours, agent)),
        };
      },
      [Symbol.asyncDispose]: () => kept.disposeAsync(),
    };
  },
};

async function setUp(lab: Lab, vault: OpenBao): Promise<Stage> {
  await kvOn(vault);
  await vault.request('POST', SECRET, { data: { password: VALUE } });
  return { lab, vault, login: await podLoginOn(vault, lab.folder()) };
}

async function cpuOfSidecar({ lab, vault, login }: Stage, subject: Subject): Promise<number> {
  const [folder, port] = [lab.folder(), await freePort(ADDRESS)];
  const body = encodePush(await login.push());
  const settings = {
    VAULT_ADDR: vault.addr,
    VAULT_CACERT: vault.caFile,
    ...login.variables,
    VAULT_SECRETS: `${FILE} = ${SECRET}#password`,
    KEEP_RENEWING: 'true',
    STATE_PATH: lab.folder(),
  };
  assert.ok(subject.startInit, `${subject.name} has no init container`);
  await using sidecar = subject.startInit({ address: ADDRESS, port, folder, settings });
  const pushed = until('the push is answered', () => post({ host: ADDRESS, port, body }));
  const [cpuMs] = await Promise.all([cpuUntilWritten(sidecar, folder), pushed]);
  return cpuMs;
}

async function cpuOfAgent({ lab, vault, login }: Stage): Promise<number> {
  const folder = lab.folder();
  const contents = `{{ with secret "${SECRET}" }}{{ .Data.data.password }}{{ end }}`;
  const config = {
    vault: { address: vault.addr, ca_cert: vault.caFile },
    auto_auth: { method: [login.agentMethod] },
    template: [{ destination: join(folder, FILE), contents }],
  };
  const configFile = join(folder, 'agent.json');
  writeFileSync(configFile, JSON.stringify(config));
  await using agent = startProgram({
    name: 'the agent',
    command: findBinary('openbao'),
    args: ['agent', `-config=${configFile}`],
    env: { HOME: folder },
    log: join(folder, 'agent.log'),
  });
  return await cpuUntilWritten(agent, folder);
}

async function cpuUntilWritten(program: Program, folder: string): Promise<number> {
  const file = join(folder, FILE);
  const { promise: written, resolve } = Promise.withResolvers<void>();
  const check = () => {
    if (existsSync(file) && readFileSync(file, 'utf8') === VALUE) resolve();
  };
  const watcher = watch(folder, check);
  try {
    check();
    await within('the file is written', Promise.race([written, program.died]));
    return usageOf(program.pid).cpuMs;
  } finally {
    watcher.close();
  }
}
