import assert from 'node:assert/strict';
import type { MeasuredController } from '../../../../bench/mix/controller.ts';
import { type Stage, setStage } from '../../../../bench/mix/run.ts';
import { createLab } from '../../../../bench/rig/lab.ts';
import { startProgram } from '../../../../bench/rig/program.ts';
import { prepareController } from '../../../../bench/subjects/ours.ts';
import type { ControllerEnvironment } from '../../../../bench/subjects/subject.ts';
import { every, systemClock } from '../../../../src/shared/base/clock.ts';
import { execute, type Output } from '../../../support/execute.ts';
import { entryPointOf } from '../../../support/images/entry-point.ts';
import { builtProgram } from '../../../support/installation/programs.ts';
import { freePort } from '../../../support/real/process/free-port.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';
import { scrape } from '../../../support/telemetry/scrape.ts';
import { until } from '../../../support/until.ts';
import { Container } from './container.ts';

const PROGRAM = builtProgram('kubernetes-vault');
const IMAGE = entryPointOf('controller');
/** As in the chart. The probes are more frequent than there, so that they miss no stall. */
const PROBE_TIMEOUT_MS = 5_000;
const PROBE_EVERY_MS = 1_000;

/** One controller among the benchmark's usual mix. It runs as in its image, under a memory limit that is enforced. */
export class LimitedController implements AsyncDisposable {
  readonly container: Container;
  readonly probes = { failed: 0, slowestMs: 0 };
  readonly #undo = new AsyncDisposableStack();
  readonly #limitMib: number;
  #environment: ControllerEnvironment | undefined;

  constructor(limitMib: number) {
    this.#limitMib = limitMib;
    this.container = this.#undo.use(new Container(limitMib));
  }

  async startServers(pods: number): Promise<Stage> {
    const lab = this.#undo.use(createLab(await freePort(), new ScratchFolder('mix')));
    const startController = async (environment: ControllerEnvironment) => {
      this.#environment = environment;
      const { args, env, ...launch } = prepareController(environment);
      const command = this.container.node([...IMAGE.options, PROGRAM, ...args]);
      return startProgram({ ...launch, ...command, env: { ...IMAGE.variables, ...env } });
    };
    const size = { pods, limitMib: this.#limitMib, servers: 'stand-ins', seconds: 0 } as const;
    return await setStage(size, lab, { startController }, this.#undo);
  }

  async start(stage: Stage): Promise<MeasuredController> {
    const controller = await stage.start();
    await until('the startup probe passes', () => this.#isHealthy());
    const probe = async () => {
      const since = performance.now();
      if (!(await this.#isHealthy())) this.probes.failed += 1;
      const ms = Math.round(performance.now() - since);
      this.probes.slowestMs = Math.max(this.probes.slowestMs, ms);
    };
    this.#undo.use(every(systemClock, PROBE_EVERY_MS, () => void probe()));
    return controller;
  }

  /** Runs the doctor as `kubectl exec` does: with the image's environment, but without the options of its entry point. */
  async doctor(): Promise<string> {
    const launch = prepareController(this.#started());
    const { command, args } = this.container.node([PROGRAM, ...launch.args, 'doctor']);
    const env = { ...IMAGE.variables, ...launch.env };
    // Waiting pods make it exit with 1.
    const { stdout, stderr } = await execute(command, args, { env }).catch(
      (failure: Output) => failure,
    );
    return stdout + stderr;
  }

  /** The sum of the series that begin with `kubernetesvault_` and this text. */
  async metric(start: string): Promise<number> {
    const { text } = await scrape(`http://127.0.0.1:${this.#started().ports.metrics}/metrics`);
    const series = text.split('\n').filter((line) => line.startsWith(`kubernetesvault_${start}`));
    return series.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#undo.disposeAsync();
  }

  async #isHealthy(): Promise<boolean> {
    const url = `http://127.0.0.1:${this.#started().ports.health}/healthz`;
    const answer = scrape(url, {}, { signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) });
    return await answer.then(
      ({ status }) => status === 200,
      () => false,
    );
  }

  #started(): ControllerEnvironment {
    return this.#environment ?? assert.fail('the controller has not been started');
  }
}
