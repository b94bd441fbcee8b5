import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { encodePush } from '../../src/wire/push.ts';
import { appRoleOn } from '../../test/support/init/app-role.ts';
import { initImage } from '../../test/support/init/init-image.ts';
import { post } from '../../test/support/init/post.ts';
import { builtProgram } from '../../test/support/installation/programs.ts';
import { startOpenBao } from '../../test/support/real/openbao.ts';
import { freePort } from '../../test/support/real/process/free-port.ts';
import { median } from '../report/statistics.ts';
import type { Scenario, Values } from './scenario.ts';

const HOST = '127.8.0.1';
const STARTS = 15;
const NO_ROOTS = '--use-openssl-ca';
const FOR_MEMORY = /^--(?:max-semi-space|v8-pool)-size=/;

const LABELS = {
  image: 'as in the image',
  roots: `without \`${NO_ROOTS}\``,
  memory: 'without the settings that save memory',
  server: 'Node with a bare https server',
  empty: 'Node with an empty program',
};

type Variables = Readonly<Record<string, string>>;

/** What the settings of the init image save or cost. */
export const initCpu: Scenario = {
  name: 'init-cpu',
  title: 'CPU time of the init container',
  method:
    'From start to exit, with one push and a Vault at an `https://` address, as user and system ' +
    `time of the whole process. The rows take turns, and each run takes the median of ${STARTS} ` +
    'starts. Node has the options and variables of the image, unless a row says otherwise. ' +
    '[Record 6](../docs/adr/0006-init-container.md#what-keeps-the-start-cheap) explains them.',
  figures: Object.entries(LABELS).map(([id, label]) => ({ id, label, unit: 'ms' })),
  withoutFloor: true,
  runSeconds: 20,
  async prepare(lab) {
    const vault = await startOpenBao({ tls: true });
    const approle = await appRoleOn(vault, { roles: ['web'] });
    const program = builtProgram('kubernetes-vault-init');
    const deliver = async (options: readonly string[], variables: Variables) => {
      const port = await freePort(HOST);
      const body = encodePush(await approle.push('web'));
      const { cpuMs, listening } = runNode([...options, program], {
        VAULT_ROLE_ID: approle.roleId('web'),
        VAULT_ADDR: vault.addr,
        VAULT_CACERT: vault.caFile,
        CREDENTIALS_PATH: lab.folder(),
        LISTEN_ADDRESS: HOST,
        LISTEN_PORT: String(port),
        TIMEOUT: '30s',
        ...variables,
      });
      await Promise.race([listening, cpuMs]);
      await post({ host: HOST, port, body });
      return await cpuMs;
    };
    const { options, variables: ofImage } = initImage();
    const withRoots = without(options, new RegExp(`^${NO_ROOTS}$`));
    const withLargeHeap = without(options, FOR_MEMORY);
    const evaluate = (source: string) => runNode([...options, '--eval', source], ofImage).cpuMs;
    const starts: Record<keyof typeof LABELS, () => Promise<number>> = {
      image: () => deliver(options, ofImage),
      roots: () => deliver(withRoots, ofImage),
      memory: () => deliver(withLargeHeap, {}),
      server: () => evaluate(`require('node:https').createServer().listen(0, '${HOST}').unref()`),
      empty: () => evaluate('0'),
    };
    return {
      measure: () => mediansInTurns(starts),
      [Symbol.asyncDispose]: () => vault[Symbol.asyncDispose](),
    };
  },
};

function without(options: readonly string[], unwanted: RegExp): string[] {
  const left = options.filter((option) => !unwanted.test(option));
  if (left.length === options.length)
    throw new Error(`the init image no longer passes ${unwanted}`);
  return left;
}

/** /proc has nothing about a process that has exited, so the shell that waits for it reports its CPU time. */
function runNode(args: readonly string[], env: Variables) {
  const timed = ['--norc', '-c', 'TIMEFORMAT="%3U %3S"; time "$@" 2>&1', '-', process.execPath];
  const ended = promisify(execFile)('/bin/bash', [...timed, ...args], { env });
  const listening = new Promise<void>((resolve) => {
    ended.child.stdout?.on('data', (text: string) => {
      if (text.includes('waiting for the controller')) resolve();
    });
  });
  const cpuMs = ended.then(({ stderr }) =>
    stderr.split(' ').reduce((sum, seconds) => sum + Math.round(Number(seconds) * 1_000), 0),
  );
  return { listening, cpuMs };
}

async function mediansInTurns(starts: Record<string, () => Promise<number>>): Promise<Values> {
  const rows = Object.entries(starts).map(([id, start]) => ({ id, start, all: [] as number[] }));
  for (let turn = 0; turn < STARTS; turn += 1) {
    for (const { start, all } of rows) all.push(await start());
  }
  return Object.fromEntries(rows.map(({ id, all }) => [id, median(all)]));
}
