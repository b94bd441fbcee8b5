import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { InitContainer } from '../../test/support/init/init-container.ts';
import { asInImage } from '../../test/support/init/init-image.ts';
import {
  probeReadiness,
  TYPICAL_TEMPLATES,
  type TypicalVault,
  typicalSidecar,
  typicalVault,
} from '../../test/support/init/typical-sidecar.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { until } from '../../test/support/until.ts';
import type { Figure, Values } from '../report/figure.ts';
import { median } from '../report/statistics.ts';
import type { Lab } from '../rig/lab.ts';
import { memoryOf } from '../rig/memory-maps.ts';
import { usageOf } from '../rig/process-usage.ts';
import { type Program, startProgram } from '../rig/program.ts';
import type { Scenario } from './scenario.ts';

const PODS = 3;
/** The kubelet's default, which our manifests keep. */
const PROBE_PERIOD_S = 10;
/** The receiver of the other scenarios has the default one, on all addresses. */
const OWN_PORT = '50100';

interface Life {
  readonly minutes: number;
  /** How many more probes follow, without a pause. */
  readonly probes: number;
}

/** Sidecars and agents that are running. */
interface Pods extends AsyncDisposable {
  /** Waits for the end of their minutes, and sends the further probes. */
  finish(): Promise<Values>;
}

/** What each pod pays for a token and secrets that are kept fresh beside the app. */
export function tokenLife(life: Life): Scenario {
  const { minutes } = life;
  const probes = life.probes.toLocaleString('en');
  return {
    name: 'token-life',
    title: 'Renewing the token in a sidecar',
    method:
      `${PODS} native sidecars, with the image’s options and environment variables, run for ${minutes} minutes ` +
      `alongside ${PODS} OpenBao agents. All render the same three templates (two KV secrets and a certificate) ` +
      `from a Vault at an \`https://\` address. Each sidecar gets a readiness probe every ${PROBE_PERIOD_S} s, on a ` +
      'new TLS connection, as from the kubelet. The agents get none, as with the Injector. Memory is read after ' +
      'each probe, and the highest reading counts. The figures are medians over the processes. Private memory is ' +
      'anonymous memory. The rest is mostly the binary, which all pods on a node share. This scenario runs in the ' +
      'background, during the others.',
    figures: [
      ...figuresOf('sidecar', 'native sidecar'),
      {
        id: 'sidecarProbed',
        label: `native sidecar: the same during ${probes} more probes`,
        unit: 'MB',
      },
      ...figuresOf('agent', 'OpenBao agent'),
    ],
    runs: 1,
    withoutFloor: true,
    runSeconds: 20,
    backgroundSeconds: minutes * 60,
    async prepare(lab) {
      await using undo = new AsyncDisposableStack();
      const vault = undo.use(await typicalVault());
      let waiting: Pods | undefined = undo.use(await startPods(vault, lab, life));
      const kept = undo.move();
      return {
        async measure() {
          await using pods = waiting ?? (await startPods(vault, lab, life));
          waiting = undefined;
          return await pods.finish();
        },
        [Symbol.asyncDispose]: () => kept.disposeAsync(),
      };
    },
  };
}

function figuresOf(id: string, name: string): Figure[] {
  return [
    { id: `${id}Start`, label: `${name}: CPU until the files are written`, unit: 'ms' },
    { id: `${id}Cpu`, label: `${name}: CPU afterwards`, unit: 'ms/s' },
    { id: `${id}Resident`, label: `${name}: peak resident memory`, unit: 'MB' },
    { id: `${id}Own`, label: `${name}: peak private memory`, unit: 'MB' },
  ];
}

async function startPods(vault: TypicalVault, lab: Lab, { minutes, probes }: Life): Promise<Pods> {
  await using undo = new AsyncDisposableStack();
  const stop = new AbortController();
  const sidecars: InitContainer[] = [];
  const lives: Promise<Values>[] = [];
  while (sidecars.length < PODS) {
    const sidecar = undo.use(
      await typicalSidecar(vault, { ...asInImage(), LISTEN_PORT: OWN_PORT }),
    );
    sidecars.push(sidecar);
    const probe = () => probeReadiness(sidecar);
    lives.push(follow('sidecar', sidecar.pid, { minutes, probe, signal: stop.signal }));
    const agent = undo.use(await startAgent(vault, lab.folder()));
    lives.push(follow('agent', agent.pid, { minutes, signal: stop.signal }));
  }
  const lived = Promise.all(lives);
  // A failure is reported when it is this scenario's turn.
  lived.catch(() => {});
  undo.defer(() => stop.abort());
  const kept = undo.move();
  return {
    async finish() {
      const all = await lived;
      for (const sidecar of sidecars) all.push({ sidecarProbed: await mostOwnMb(sidecar, probes) });
      const byId = Map.groupBy(all.flatMap(Object.entries), ([id]) => id);
      return Object.fromEntries([...byId].map(([id, of]) => [id, median(of.map(([, n]) => n))]));
    },
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

interface Following {
  readonly minutes: number;
  readonly probe?: () => Promise<void>;
  readonly signal: AbortSignal;
}

/** The figures of a process that has just written its files. */
async function follow(id: string, pid: number, following: Following): Promise<Values> {
  const { minutes, probe, signal } = following;
  const [startMs, seconds] = [usageOf(pid).cpuMs, minutes * 60];
  const readings = [];
  while (readings.length * PROBE_PERIOD_S < seconds) {
    await sleep(PROBE_PERIOD_S * 1_000, undefined, { signal });
    await probe?.();
    readings.push(memoryOf(pid));
  }
  return {
    [`${id}Start`]: startMs,
    [`${id}Cpu`]: (usageOf(pid).cpuMs - startMs) / seconds,
    [`${id}Resident`]: Math.max(...readings.map(({ residentMb }) => residentMb)),
    [`${id}Own`]: Math.max(...readings.map(({ ownMb }) => ownMb)),
  };
}

async function mostOwnMb(sidecar: InitContainer, probes: number): Promise<number> {
  let most = 0;
  for (let sent = 0; sent < probes; sent += 1) {
    await probeReadiness(sidecar);
    most = Math.max(most, memoryOf(sidecar.pid).ownMb);
  }
  return most;
}

/** Resolves when the agent has written its files. */
async function startAgent({ vault }: TypicalVault, folder: string): Promise<Program> {
  const asked = { policies: ['default', 'shop'], period: '20m' };
  const { auth } = await vault.request<NewToken>('POST', 'auth/token/create', asked);
  const [tokenFile, configFile] = [join(folder, 'token'), join(folder, 'agent.json')];
  const template = Object.entries(TYPICAL_TEMPLATES).map(([file, contents]) => ({
    contents,
    destination: join(folder, file),
  }));
  const config = {
    vault: { address: vault.addr, ca_cert: vault.caFile },
    auto_auth: { method: [{ type: 'token_file', config: { token_file_path: tokenFile } }] },
    template,
  };
  writeFileSync(tokenFile, auth.client_token, { mode: 0o600 });
  writeFileSync(configFile, JSON.stringify(config));
  const agent = startProgram({
    name: 'the agent',
    command: findBinary('openbao'),
    args: ['agent', `-config=${configFile}`],
    env: { HOME: folder },
    log: join(folder, 'agent.log'),
  });
  const isDone = () => template.every(({ destination }) => existsSync(destination));
  await Promise.race([until('the agent has written its files', isDone), agent.died]);
  return agent;
}

interface NewToken {
  readonly auth: { readonly client_token: string };
}
