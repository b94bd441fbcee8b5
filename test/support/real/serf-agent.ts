import type { Endpoint } from '../../../src/controller/raft/gossip/messages.ts';
import { hostPort } from '../../../src/shared/base/ip.ts';
import { execute } from '../execute.ts';
import { findBinary } from './process/binaries.ts';
import { freePort } from './process/free-port.ts';
import { ServerProcess } from './process/server-process.ts';
import { ScratchFolder } from './scratch-folder.ts';

const LOOPBACK = '127.0.0.1';

/** A member in an agent's list. */
export interface AgentMember {
  readonly name: string;
  readonly addr: string;
  readonly status: 'alive' | 'leaving' | 'left' | 'failed';
  readonly tags: Readonly<Record<string, string>>;
}

export interface SerfAgentOptions {
  readonly name: string;
  /** Base64 of 32 bytes. Undefined: no encryption. */
  readonly key?: string | undefined;
  readonly tags?: Readonly<Record<string, string>>;
  /** The value of serf's -event-handler. */
  readonly handler?: string;
  /** Instead of IPv4's loopback address. */
  readonly address?: string;
  /** Instead of a free one. */
  readonly port?: number;
}

/** A real serf agent. Disposing kills it and removes its files. */
export interface SerfAgent extends AsyncDisposable {
  readonly name: string;
  readonly endpoint: Endpoint;
  members(): Promise<AgentMember[]>;
  status(name: string): Promise<AgentMember['status'] | undefined>;
  /**
   * Runs a serf command against it, and returns the output.
   * @throws Error if the command fails
   */
  run(command: string, ...args: readonly string[]): Promise<string>;
  /** Kills it. */
  kill(): Promise<void>;
}

/** Starts an agent and waits until it answers. */
export async function startSerfAgent(options: SerfAgentOptions): Promise<SerfAgent> {
  const { name, address = LOOPBACK } = options;
  const { port = await freePort(address) } = options;
  const path = findBinary('serf');
  const folder = new ScratchFolder('serf');
  const rpc = `${LOOPBACK}:${await freePort()}`;
  const args = ['agent', ...agentArgs(options, { host: address, port }), `-rpc-addr=${rpc}`];
  const run = async (command: string, ...rest: readonly string[]) => {
    const words = [command, `-rpc-addr=${rpc}`, ...rest];
    return (await execute(path, words)).stdout;
  };
  const members = async (): Promise<AgentMember[]> =>
    JSON.parse(await run('members', '-format=json')).members;
  const isMember = async () => (await members()).length > 0;
  const process = await ServerProcess.start('serf', args, folder, isMember);
  return {
    name,
    endpoint: { host: address, port },
    members,
    status: async (wanted) => (await members()).find((one) => one.name === wanted)?.status,
    run,
    kill: () => process.kill(),
    async [Symbol.asyncDispose]() {
      await process.kill();
      folder.remove();
    },
  };
}

function agentArgs(
  { name, key, tags = {}, handler }: SerfAgentOptions,
  { host, port }: Endpoint,
): string[] {
  return [
    `-node=${name}`,
    `-bind=${hostPort(host, port)}`,
    '-log-level=debug',
    // Controllers neither send nor read compressed messages.
    '-disable-compression',
    ...(key === undefined ? [] : [`-encrypt=${key}`]),
    ...(handler === undefined ? [] : [`-event-handler=${handler}`]),
    ...Object.entries(tags).flatMap(([tag, value]) => ['-tag', `${tag}=${value}`]),
  ];
}
