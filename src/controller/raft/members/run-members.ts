import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import type { Clock } from '../../../shared/base/clock.ts';
import { formatDuration } from '../../../shared/base/duration.ts';
import { messageOf } from '../../../shared/base/errors.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { readTextSync } from '../../../shared/base/user-text.ts';
import { loadSettings } from '../../../shared/config/load-settings.ts';
import { formatProblems } from '../../../shared/config/problem.ts';
import type { ControllerSettings } from '../../../shared/config/settings.ts';
import { decodeView, encodeView, type MembersView, type MemberView } from './members-view.ts';
import { membersSocket } from './socket-file.ts';

/** The controller did not answer. It may do so a moment later. */
export class AskMembersError extends Error {
  override readonly name = 'AskMembersError';
}

const MAX_WAIT_MS = 5_000;

/**
 * Asks the controller that keeps its data in `raftDir`.
 * @throws AskMembersError
 */
export async function askMembers(raftDir: string, clock: Clock): Promise<MembersView> {
  const path = membersSocket(raftDir);
  const abort = new AbortController();
  const { signal } = abort;
  const late = new Error(`no answer within ${MAX_WAIT_MS / 1_000} s`);
  const cancel = clock.callAt(clock.now() + MAX_WAIT_MS, () => abort.abort(late));
  try {
    const view = decodeView(await text(connect({ path, signal })));
    if (view === undefined) throw new Error('the answer is not a list of members');
    return view;
  } catch (cause) {
    const reason = messageOf(signal.aborted ? signal.reason : cause);
    const words = `no controller answers on ${path} (${sanitize(reason)})`;
    const advice = 'run this command in the pod of a running controller, with its configuration';
    throw new AskMembersError(`${words}: ${advice}`, { cause });
  } finally {
    cancel();
  }
}

export interface MembersCommand {
  readonly output: 'table' | 'json';
  /** Where the configuration came from, for error messages. */
  readonly configName: string;
  readonly configText: string;
}

interface MembersEnvironment {
  readonly variables: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
  readonly print: (text: string) => void;
  /** Prints an error. */
  readonly complain: (text: string) => void;
}

const EXIT = { listed: 0, noList: 1, badConfiguration: 2 } as const;

const INDENT = 2;

/** The `members` command: asks the controller of this pod for the members and prints them. Returns the exit code. */
export async function runMembers(
  { output, configName, configText }: MembersCommand,
  { variables, clock, print, complain }: MembersEnvironment,
): Promise<number> {
  const loaded = loadSettings(configText, variables, readTextSync);
  if (!loaded.ok) {
    complain(formatProblems(configName, loaded.problems));
    return EXIT.badConfiguration;
  }
  const { election, kubernetes } = loaded.settings;
  if (election.kind === 'lease') {
    complain(`kubernetes-vault: ${askKubernetes(kubernetes)}\n`);
    return EXIT.noList;
  }
  try {
    const view = await askMembers(election.raftDir, clock);
    print(output === 'json' ? encodeView(view, INDENT) : membersTable(view));
    return EXIT.listed;
  } catch (error) {
    if (!(error instanceof AskMembersError)) throw error;
    complain(`kubernetes-vault: ${error.message}\n`);
    return EXIT.noList;
  }
}

function askKubernetes({ serviceNamespace, service }: ControllerSettings['kubernetes']): string {
  const who = `kubectl get lease -n ${serviceNamespace} ${service}`;
  return `with election: lease there is no list of members. To see the leader: ${who}`;
}

const COLUMNS: Readonly<Record<string, (member: MemberView) => string | undefined>> = {
  POD: ({ pod, isUs }) => (pod === undefined || !isUs ? pod : `${pod} (this one)`),
  STATE: ({ state }) => state,
  ROLE: ({ role, acts }) => (acts ? `${role}, active` : role),
  ADDRESS: ({ address }) => address,
  EPOCH: ({ epoch }) => epoch?.toString(),
  'LAST CONTACT': ({ lastContactMs: ms, isUs }) =>
    ms === undefined || isUs ? undefined : formatDuration(ms),
  VERSION: ({ version }) => version,
  NODE: ({ node }) => node,
  ID: ({ id }) => id,
};

const BETWEEN = '  ';

/** The table for a terminal: one line for each member, the leader first. */
export function membersTable(view: MembersView): string {
  const rows = inOrder(view.members).map((member) =>
    Object.values(COLUMNS).map((cell) => sanitize(cell(member) ?? '-')),
  );
  const table = [Object.keys(COLUMNS), ...rows];
  const widths = Object.keys(COLUMNS).map((_, column) =>
    Math.max(...table.map((row) => row[column]?.length ?? 0)),
  );
  const lines = table.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join(BETWEEN)
      .trimEnd(),
  );
  return `${[headline(view), '', ...lines].join('\n')}\n`;
}

function headline({ cluster, epoch, term }: MembersView): string {
  if (cluster === undefined) return 'this controller has not joined a cluster yet';
  return `cluster ${sanitize(cluster)}, epoch ${epoch ?? '-'}, term ${term}`;
}

const RANKS: Readonly<Record<MemberView['role'], number>> = {
  leader: 0,
  voter: 1,
  nonvoter: 2,
  joining: 3,
};

function inOrder(members: readonly MemberView[]): MemberView[] {
  const name = ({ pod, node }: MemberView) => pod ?? node;
  return members.toSorted(
    (a, b) => RANKS[a.role] - RANKS[b.role] || name(a).localeCompare(name(b)),
  );
}
