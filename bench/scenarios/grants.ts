import { execute } from '../../test/support/execute.ts';
import { type OpenBao, startOpenBao } from '../../test/support/real/openbao.ts';
import { type Call, faultyProxy } from '../../test/support/servers/faulty-proxy.ts';
import { Administrator, kvOn, planFor } from '../../test/support/setup.ts';
import { tokenIssuer } from '../../test/support/vault/service-accounts.ts';
import type { Figure, Values } from '../report/figure.ts';
import type { Scenario } from './scenario.ts';

const GRANTS = 300;
const DISTANCE_MS = 50;
/** The most that `apply` sends at once, while it reads roles and policies side by side. */
const AT_ONCE = 32;

const RUNS = { first: 'the first run', again: 'a run that changes nothing' } as const;

export const grants: Scenario = {
  name: 'grants',
  title: `Configuring Vault for ${GRANTS} grants, ${DISTANCE_MS} ms away`,
  method:
    `Each of ${GRANTS} namespaces has a grant of two paths. A proxy delays every request to OpenBao by ${DISTANCE_MS} ms. ` +
    'The figures are for the script of `setup`, from its start to its end. It runs the same code as `apply` to read and ' +
    'configure Vault and to write the values, but no Helm. The floor is one curl process that then repeats the same requests, ' +
    `${AT_ONCE} at a time, without waiting for those that depend on each other.`,
  figures: Object.entries(RUNS).flatMap(([id, label]): Figure[] => [
    { id, label, unit: 's', target: { kind: 'absolute', atMost: 10 } },
    { id: `${id}-requests`, label: `${label}: requests`, unit: 'requests' },
    { id: `${id}-curl`, label: `${label}: the same requests by curl`, unit: 's' },
    {
      id: `${id}-ratio`,
      label: `${label}: ratio to curl`,
      unit: 'times',
      derive: (read) => read(id) / read(`${id}-curl`),
    },
  ]),
  withoutFloor: true,
  runSeconds: 15,
  prepare: async () => ({ measure, [Symbol.asyncDispose]: async () => {} }),
};

async function measure(): Promise<Values> {
  await using vault = await startOpenBao();
  await kvOn(vault);
  await using proxy = await faultyProxy(vault.addr);
  proxy.faults.order({ fault: { kind: 'delay', ms: DISTANCE_MS } });
  const administrator = new Administrator(vault, 'vault', { VAULT_ADDR: proxy.url });
  const plan = {
    ...planFor(vault, tokenIssuer()),
    vault: { address: proxy.url, addressForPods: 'https://vault.vault:8200' },
    grants: Array.from({ length: GRANTS }, (_, at) => ({
      namespaces: [`team-${at}`],
      read: ['secret/shared/mail', `secret/services/${at}/*`],
      write: [],
    })),
  };
  const values: Record<string, number> = {};
  for (const id of Object.keys(RUNS)) {
    const before = proxy.calls.length;
    values[id] = await secondsFor(() => administrator.setsUp(plan));
    const calls = proxy.calls.slice(before);
    const config = administrator.folder.write('curl', curlConfig(calls, proxy.url, vault));
    values[`${id}-requests`] = calls.length;
    values[`${id}-curl`] = await secondsFor(() =>
      execute('curl', ['--disable', '--config', config]),
    );
  }
  return values;
}

async function secondsFor(work: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await work();
  return (performance.now() - start) / 1_000;
}

/** A string in curl's configuration has the same escapes as one in JSON, for the characters that occur here. */
function curlConfig(calls: readonly Call[], origin: string, { rootToken }: OpenBao): string {
  const requests = calls.map(({ method, url, body }) =>
    [
      `url = ${JSON.stringify(origin + url)}`,
      `request = ${method}`,
      `header = "X-Vault-Token: ${rootToken}"`,
      'noproxy = "*"',
      ...(body.length > 0 ? [`data-raw = ${JSON.stringify(String(body))}`] : []),
    ].join('\n'),
  );
  return `silent\nparallel\nparallel-immediate\nparallel-max = ${AT_ONCE}\n${requests.join('\nnext\n')}\n`;
}
