import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { stripVTControlCharacters } from 'node:util';
import {
  clusterStatus,
  NoResponseError,
  type StatusSource,
  statusAt,
} from '../../cli/common/controllers/cluster-status.ts';
import { type PodChoice, PortForwards } from '../../cli/status/port-forwards.ts';
import { renderStatus, type View } from '../../cli/status/terminal.ts';
import {
  CURRENT_FOR_MS,
  type Headline,
  NO_ANSWER_YET,
  noControllerResponds,
} from '../../controller/status/headline.ts';
import { type ReadStatus, statusServer } from '../../controller/status/server.ts';
import { isOfLeader, type Status } from '../../controller/status/status.ts';
import { systemClock as clock, every, pause } from '../../shared/base/clock.ts';
import { messageOf } from '../../shared/base/errors.ts';
import { withChoiceInRemedies } from '../../shared/kube/api/kubeconfig-choice.ts';
import { serve } from '../../shared/telemetry/http-server.ts';
import { complain, print } from './output.ts';

export interface StatusCommand extends PodChoice {
  readonly url?: readonly string[];
  readonly filter?: string;
  readonly output?: 'table' | 'json';
  readonly watch?: boolean;
  readonly web?: boolean;
}

interface Controllers {
  readonly read: ReadStatus;
  /** Describes a failure of `read`. */
  readonly explain: (error: unknown) => Headline;
}

const CHECK_URLS =
  'check that the controllers are running, and that --url leads to their status port';
const WATCH_EVERY_MS = 2_000;
/** How long a single status waits until the leader has checked the running pods. */
const SURVEY_MS = 5_000;
const CLEAR_SCREEN = '\x1b[H\x1b[J';

const { env, stdout, stderr } = process;

/** Runs `kubernetes-vault status` on this machine, and exits without waiting for slow controllers. */
export async function runStatus(command: StatusCommand): Promise<never> {
  const forwards = new PortForwards(command, clock);
  process.once('exit', () => forwards[Symbol.dispose]());
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit());
  // A reader such as `head` has had enough.
  stdout.once('error', () => process.exit());
  const given = command.url?.map(
    (url): StatusSource => ({ name: url, read: (filter) => statusAt(url, filter, clock) }),
  );
  const ask = clusterStatus(async () => given ?? (await forwards.openForwards()), clock);
  const read: ReadStatus = async (filter) => withChoiceInRemedies(await ask(filter), command);
  const explain = (error: unknown) =>
    noControllerResponds(error, given ? CHECK_URLS : forwards.remedyForSilence());
  try {
    if (stderr.isTTY) complain('Asking the controllers…\n');
    if (given === undefined) await forwards.openForwards();
    const team = given ? command.namespace : forwards.teamNamespace;
    const filter = [team && `namespace:${team}`, command.filter].filter(Boolean).join(' ');
    const show = command.web ? showPage : command.watch ? watch : printOnce;
    await show({ ...command, filter }, { read, explain }, await read(filter));
    return process.exit();
  } catch (error) {
    report(error);
    // The other errors contain their own remedies.
    if (error instanceof NoResponseError) complain(`→ ${explain(error).remedy}\n`);
    return process.exit(1);
  }
}

async function printOnce(
  command: StatusCommand,
  { read }: Controllers,
  first: Status,
): Promise<void> {
  const endsAt = clock.now() + SURVEY_MS;
  let status = first;
  while (status.expiring.checked === null && status.expiring.gap && clock.now() < endsAt) {
    await pause(clock, 200);
    status = await read(command.filter ?? '');
  }
  process.exitCode = isOfLeader(status) ? 0 : 1;
  print(render(status, command));
  // A pipe may not have taken all of it yet.
  await new Promise((written) => stdout.write('', written));
}

async function watch(
  command: StatusCommand,
  { read, explain }: Controllers,
  first: Status,
): Promise<void> {
  const redraws = stdout.isTTY && command.output !== 'json';
  const show = (status: Status, outdated?: View['outdated']) => {
    const text = render(status, command, outdated);
    if (command.output === 'json') print(text);
    else print(redraws ? CLEAR_SCREEN + oneScreen(text) : `${text}\n`);
  };
  let latest = { status: first, at: clock.wallClock(), why: NO_ANSWER_YET };
  // A screen, unlike a log, would show the last status as if it were current.
  using _ = every(clock, 1_000, () => {
    const { status, at, why } = latest;
    const ageMs = clock.wallClock() - at;
    if (redraws && ageMs > CURRENT_FOR_MS) show(status, { why, ageMs });
  });
  show(first);
  for (;;) {
    await pause(clock, WATCH_EVERY_MS);
    try {
      latest = {
        status: await read(command.filter ?? ''),
        at: clock.wallClock(),
        why: NO_ANSWER_YET,
      };
      show(latest.status);
    } catch (error) {
      latest.why = explain(error);
      if (!redraws) report(error);
    }
  }
}

/** What matters most comes first, and must not scroll away. */
function oneScreen(text: string): string {
  let rows = 0;
  const lines = text.split('\n');
  for (const [index, line] of lines.entries()) {
    rows += Math.max(1, Math.ceil(stripVTControlCharacters(line).length / stdout.columns));
    if (rows >= stdout.rows) {
      return index === 0 ? text : [...lines.slice(0, index), '… (--web shows the rest)'].join('\n');
    }
  }
  return text;
}

function render(
  status: Status,
  { output, watch, filter }: StatusCommand,
  outdated?: View['outdated'],
): string {
  if (output === 'json') return `${JSON.stringify(status, null, watch ? 0 : 2)}\n`;
  const colours = Boolean(stdout.isTTY) && !env['NO_COLOR'];
  return renderStatus(status, { isFiltered: Boolean(filter), colours, outdated });
}

async function showPage({ filter }: StatusCommand, { read, explain }: Controllers): Promise<void> {
  const server = statusServer(read, report, explain);
  using _ = await serve(server, { port: 0, address: '127.0.0.1', portKey: '--web' });
  const query = filter ? `?filter=${encodeURIComponent(filter)}` : '';
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/${query}`;
  print(`The status page is at ${url} until you press Ctrl-C.\n`);
  openBrowser(url);
  await once(server, 'close');
}

/** A failure does not matter: the address has been printed. */
function openBrowser(url: string): void {
  const openers: Partial<Record<NodeJS.Platform, string[]>> = {
    darwin: ['open'],
    win32: ['rundll32', 'url.dll,FileProtocolHandler'],
  };
  const [program = 'xdg-open', ...args] = env['BROWSER']
    ? [env['BROWSER']]
    : (openers[process.platform] ?? []);
  if (program === 'none') return;
  spawn(program, [...args, url], { stdio: 'ignore', detached: true }).on('error', () => {});
}

function report(error: unknown): void {
  complain(`kubernetes-vault: ${messageOf(error)}\n`);
}
