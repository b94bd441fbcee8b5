/** What a row of table.ts can say, and the ways of running tests that its rows share. */
import { availableParallelism } from 'node:os';
import type { GroupName } from '../servers/groups.ts';
import type { ServerName } from '../servers/table.ts';

export type Variables = Readonly<Record<string, string>>;

export interface Needs {
  /** The paths of the test files are appended to it. */
  readonly command: readonly string[];
  /** It replaces `command` and the paths if all of the suite's tests run. */
  readonly commandForAll?: readonly string[];
  /** The servers to obtain first, besides those in `programs`. */
  readonly servers?: readonly (ServerName | GroupName)[];
  /** Variables that get the path of a server, so that the tests use it instead of the usual one. */
  readonly programs?: Readonly<Record<string, ServerName>>;
  readonly env?: Variables;
  /** Further commands to run first. */
  readonly prepare?: readonly (readonly string[])[];
}

export interface Suite extends Needs {
  /** `test`, `ci`, or the name of a long part. */
  readonly when: string;
  /** Folders or files. A folder excludes its `long/`, and whatever another row names more exactly. */
  readonly tests?: readonly string[];
  /** Says how this row differs, if it repeats the tests of another row. `FILES=` then never chooses it. */
  readonly repeats?: string;
  /** It gets only the CPU time that the row before it leaves unused, so it must not depend on real time. */
  readonly isBackground?: boolean;
  readonly needsQemu?: boolean;
}

/** A test that hangs fails after 15 minutes. */
const TIMEOUT = '--test-timeout=900000';
const TEST = ['tools/node', '--test', TIMEOUT];
/** Tests on virtual time make millions of promises and other short-lived objects. */
const VIRTUAL_FLAGS = ['--import=./test/support/untracked-promises.ts', '--min-semi-space-size=16'];
/** The servers, Helm and kubectl are short-lived Go programs. With fewer garbage collections, they take a sixth less CPU time. */
const LESS_GC = { GOGC: '400' };
/** By default, Node leaves a core free. */
export const CORES: number = availableParallelism();

/** The report ends with the time of each file, unless a test has failed. */
function atOnce(files: number): string[] {
  return [...TEST, '--test-reporter=./tools/file-times.ts', `--test-concurrency=${files}`];
}

export const ON_VIRTUAL_TIME: Needs = { command: [...atOnce(CORES), ...VIRTUAL_FLAGS] };
export const UNIT: Needs = {
  ...ON_VIRTUAL_TIME,
  commandForAll: ['tools/node', TIMEOUT, ...VIRTUAL_FLAGS, 'tools/unit-tests/main.ts'],
};
export const WITHOUT_SERVERS: Needs = { command: atOnce(CORES) };

export function onOpenBao(filesAtOnce: number, ...servers: Servers): Needs {
  return { command: atOnce(filesAtOnce), servers: ['openbao', ...servers], env: LESS_GC };
}

export const ON_API_SERVER: Needs = { command: atOnce(3), servers: ['real'], env: LESS_GC };
/** The long tests also use older versions, and HashiCorp's Raft as a peer. */
export const ON_API_SERVERS: Needs = {
  ...ON_API_SERVER,
  servers: ['real', 'hashicorp-raft', 'older-kube-apiserver', 'older-helm'],
};

export const BUILD_LAST_RELEASE = ['tools/node', 'test/support/former/obtain.ts'];
export const CLUSTER = ['tools/node', 'e2e/cluster/main.ts', 'test'];

export function onNode(...servers: Servers): Needs {
  return {
    command: CLUSTER,
    servers: ['e2e', ...servers],
    prepare: [make('images'), BUILD_LAST_RELEASE],
    env: LESS_GC,
  };
}

/** The programs of a cluster in another version. */
export function kubernetes(version: 'older' | 'minimum' | 'newer'): Record<string, ServerName> {
  return {
    KUBE_APISERVER: `${version}-kube-apiserver`,
    KUBE_CONTROLLER_MANAGER: `${version}-kube-controller-manager`,
    KUBE_SCHEDULER: `${version}-kube-scheduler`,
    KUBE_PROXY: `${version}-kube-proxy`,
    KUBELET: `${version}-kubelet`,
  };
}

/** Each controller gets a network namespace, which requires root or user namespaces. */
export function withFaults(election: 'lease' | 'raft'): Needs {
  return {
    command: ['tools/in-own-network', ...TEST, '--test-force-exit', '--test-isolation=none'],
    servers: ['faults'],
    env: { ELECTION: election },
  };
}

export function make(target: string): string[] {
  return ['make', '--no-print-directory', target];
}

type Servers = (ServerName | GroupName)[];
