/** Someone who watches a real Prometheus, trusts every alert, and runs its commands at once. */

import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Output } from '../../../test/support/execute.ts';
import {
  type Alert,
  type Prometheus,
  startPrometheus,
} from '../../../test/support/real/prometheus.ts';
import { monitoringFile } from '../../../test/support/telemetry/monitoring-files.ts';
import { CONTROLLERS } from '../../support/controllers.ts';
import { eventually } from '../../support/eventually.ts';
import { podsOf } from '../../support/pods.ts';
import type { Reader } from '../../support/reader.ts';

/** Of the scrapes and the evaluations, as in the guide. */
export const INTERVAL_SECONDS = 15;
const LOOK_EVERY_MS = 2_000;
const COMMAND = /`((?:kubectl|helm|vault|kubernetes-vault) .*?)`(?: still shows (\w+) (\d+))?/g;

/** The time for which one alert has fired. */
export interface Firing {
  /** Without the prefix. */
  readonly name: string;
  readonly labels: Alert['labels'];
  readonly start: number;
  end?: number;
  /** Each command that it has printed, with the output. */
  readonly commands: Map<string, string>;
}

export class OnCall implements AsyncDisposable {
  readonly #reader: Reader;
  readonly #prometheus: Prometheus;
  readonly #firing = new Map<string, Firing>();
  readonly #stop = new AbortController();
  readonly #loops: Promise<unknown>;
  #history: Firing[] = [];
  #failures: unknown[] = [];

  private constructor(reader: Reader, prometheus: Prometheus) {
    [this.#reader, this.#prometheus] = [reader, prometheus];
    this.#loops = Promise.all([
      this.#repeat(() => this.#look()),
      // Like Prometheus' own discovery, it keeps the targets while the API server is away.
      this.#repeat(() => listTargets(reader).catch(() => undefined)),
    ]);
  }

  static async start(reader: Reader): Promise<OnCall> {
    await listTargets(reader);
    const interval = `${INTERVAL_SECONDS}s`;
    const files = [reader.path('targets.json')];
    const prometheus = await startPrometheus({
      global: { scrape_interval: interval, evaluation_interval: interval },
      rule_files: [monitoringFile('alerts.yaml')],
      scrape_configs: [{ job_name: CONTROLLERS, file_sd_configs: [{ files }] }],
    });
    await eventually('Prometheus sees one leader', async () => {
      const [leaders] = await prometheus.query('sum(kubernetesvault_election_acting)');
      return leaders?.value === 1;
    });
    return new OnCall(reader, prometheus);
  }

  /** The names of the alerts that are firing. */
  firing(): string[] {
    return [...this.#firing.values()].map(({ name }) => name);
  }

  /**
   * Returns the alerts that have fired since the last call.
   * @throws if a command has failed since then
   */
  async handOver(): Promise<Firing[]> {
    const [history, failures] = [this.#history, this.#failures];
    [this.#history, this.#failures] = [[], []];
    const broken = (await this.#prometheus.rules()).filter(({ health }) => health !== 'ok');
    assert.deepEqual({ failures, broken }, { failures: [], broken: [] });
    return history;
  }

  async #repeat(step: () => Promise<unknown>): Promise<void> {
    while (!this.#stop.signal.aborted) {
      await step().catch((error: unknown) => this.#failures.push(error));
      await sleep(LOOK_EVERY_MS);
    }
  }

  async #look(): Promise<void> {
    const alerts = (await this.#prometheus.alerts()).filter(({ state }) => state === 'firing');
    const byKey = new Map(alerts.map((alert) => [JSON.stringify(alert.labels), alert]));
    const now = Date.now();
    for (const [key, firing] of this.#firing) {
      if (byKey.has(key)) continue;
      firing.end = now;
      this.#firing.delete(key);
    }
    for (const [key, { labels, annotations }] of byKey) {
      const name = labels['alertname']?.replace('KubernetesVault', '') ?? '';
      const firing = this.#firing.get(key) ?? { name, labels, start: now, commands: new Map() };
      if (!this.#firing.has(key)) this.#history.push(firing);
      this.#firing.set(key, firing);
      await this.#follow(firing, Object.values(annotations).join(' '));
    }
  }

  async #follow({ commands }: Firing, text: string): Promise<void> {
    assert.doesNotMatch(text, /error expanding template|<no value>/);
    for (const [, command = '', field, value] of text.matchAll(COMMAND)) {
      if (commands.has(command)) continue;
      commands.set(command, '');
      const output = await this.#reader.typed(command).catch((error: Output) => {
        // `status` fails if it lists a problem.
        if (command === 'kubernetes-vault status' && error.stdout !== '') return error.stdout;
        throw error;
      });
      commands.set(command, output);
      if (field) assert.match(output, new RegExp(`^${field} +${value}$`, 'm'));
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#loops;
    await this.#prometheus[Symbol.asyncDispose]();
  }
}

async function listTargets(reader: Reader): Promise<void> {
  const pods = await podsOf(CONTROLLERS, `app=${CONTROLLERS}`);
  const targets = pods.flatMap(({ status }) => (status.podIP ? `${status.podIP}:9102` : []));
  reader.writes('targets.new', JSON.stringify([{ targets }]));
  renameSync(reader.path('targets.new'), reader.path('targets.json'));
}
