import { stringify } from 'yaml';
import { execute } from '../execute.ts';
import { AdminClient } from './admin-client.ts';
import { findBinary } from './process/binaries.ts';
import { freePort } from './process/free-port.ts';
import { ServerProcess } from './process/server-process.ts';
import { ScratchFolder } from './scratch-folder.ts';

/** One series in the answer to a query. */
export interface Series {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** A rule as Prometheus reports it. */
export interface LoadedRule {
  readonly name: string;
  readonly health: string;
  readonly lastError?: string;
}

/** An alert, with the texts that Prometheus has made from its templates. */
export interface Alert {
  readonly state: 'pending' | 'firing';
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

/** A real Prometheus. Disposing ends it and removes its files. */
export interface Prometheus extends AsyncDisposable {
  /**
   * The current answer to a PromQL query.
   * @throws RequestFailed if Prometheus cannot parse it
   */
  query(expr: string): Promise<Series[]>;
  rules(): Promise<LoadedRule[]>;
  alerts(): Promise<Alert[]>;
}

/** Starts a Prometheus on 127.0.0.1 with this configuration. */
export async function startPrometheus(config: object): Promise<Prometheus> {
  const folder = new ScratchFolder('prometheus');
  const port = await freePort();
  const args = [
    `--config.file=${folder.write('prometheus.yml', stringify(config))}`,
    `--storage.tsdb.path=${folder.file('data')}`,
    `--web.listen-address=127.0.0.1:${port}`,
  ];
  const client = new AdminClient(`http://127.0.0.1:${port}`, {});
  const isReady = () => client.request('GET', '/-/ready');
  const process = await ServerProcess.start('prometheus', args, folder, isReady);
  type Answer = { data: { result: { metric: Record<string, string>; value: [number, string] }[] } };
  type Rules = { data: { groups: { rules: LoadedRule[] }[] } };
  return {
    async query(expr) {
      const url = `/api/v1/query?query=${encodeURIComponent(expr)}`;
      const { result } = (await client.request<Answer>('GET', url)).data;
      return result.map(({ metric: labels, value }) => ({ labels, value: Number(value[1]) }));
    },
    async rules() {
      const { groups } = (await client.request<Rules>('GET', '/api/v1/rules')).data;
      return groups.flatMap(({ rules }) => rules);
    },
    async alerts() {
      return (await client.request<{ data: { alerts: Alert[] } }>('GET', '/api/v1/alerts')).data
        .alerts;
    },
    async [Symbol.asyncDispose]() {
      await process.kill();
      folder.remove();
    },
  };
}

/**
 * Runs promtool, and waits for its end.
 * @throws Error with its output if it finds a problem
 */
export async function promtool(...args: readonly string[]): Promise<void> {
  await execute(findBinary('promtool'), args);
}
