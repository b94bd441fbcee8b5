import { count, elements, fields, text } from '../../../shared/base/json.ts';

const MEMBER_STATES = ['alive', 'leaving', 'left', 'failed', 'unknown'] as const;
const MEMBER_ROLES = ['leader', 'voter', 'nonvoter', 'joining'] as const;

/** The cluster as one of its controllers sees it. */
export interface MembersView {
  /** Undefined while it belongs to none. */
  readonly cluster: string | undefined;
  readonly epoch: number | undefined;
  /** The Raft term. 0 before the first one. */
  readonly term: number;
  readonly members: readonly MemberView[];
}

export interface MemberView {
  /** The id of its Raft server, which is stored with its data. */
  readonly id: string | undefined;
  /** Its name in gossip, `ip:port`. */
  readonly node: string;
  readonly pod: string | undefined;
  /** Where its Raft server listens, `host:port`. */
  readonly address: string | undefined;
  /** From gossip. unknown: gossip does not know the server. */
  readonly state: (typeof MEMBER_STATES)[number];
  readonly role: (typeof MEMBER_ROLES)[number];
  /** Whether it serves pods: it is the leader and holds the Lease. */
  readonly acts: boolean;
  readonly version: string | undefined;
  /** The epoch of the cluster whose data it has. */
  readonly epoch: number | undefined;
  /** Milliseconds since the last contact with its Raft server. Only a leader knows it for all. */
  readonly lastContactMs: number | undefined;
  readonly isUs: boolean;
}

/** Encodes as JSON with all keys. Unknown values are null. */
export function encodeView(view: MembersView, indent = 0): string {
  const nullForUnknown = (_: string, value: unknown) => (value === undefined ? null : value);
  return `${JSON.stringify(view, nullForUnknown, indent)}\n`;
}

/** Decodes the result of `encodeView`. Undefined if it is something else. */
export function decodeView(json: string): MembersView | undefined {
  const { cluster, epoch, term, members } = fields(parsed(json));
  const decoded = elements(members).map(decodeMember);
  const known = decoded.filter((member) => member !== undefined);
  const termNumber = count(term);
  if (termNumber === undefined || !Array.isArray(members) || known.length < decoded.length) {
    return undefined;
  }
  return { cluster: text(cluster), epoch: count(epoch), term: termNumber, members: known };
}

function parsed(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    return undefined;
  }
}

function decodeMember(value: unknown): MemberView | undefined {
  const { id, node, pod, address, state, role, acts, version, epoch, lastContactMs, isUs } =
    fields(value);
  const must = {
    node: text(node),
    state: MEMBER_STATES.find((one) => one === state),
    role: MEMBER_ROLES.find((one) => one === role),
  };
  if (must.node === undefined || must.state === undefined || must.role === undefined) {
    return undefined;
  }
  return {
    id: text(id),
    node: must.node,
    pod: text(pod),
    address: text(address),
    state: must.state,
    role: must.role,
    acts: acts === true,
    version: text(version),
    epoch: count(epoch),
    lastContactMs: typeof lastContactMs === 'number' ? lastContactMs : undefined,
    isUs: isUs === true,
  };
}
