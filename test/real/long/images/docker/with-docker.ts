/**
 * Runs shell commands with a Docker daemon of their own, which is logged in to the registry in REGISTRY.
 * Usage: tools/in-own-network tools/node with-docker.ts COMMANDS
 */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { groups } from '../../../../../tools/servers/groups.ts';
import { execute } from '../../../../support/execute.ts';
import { command, ip, requireOwnNetwork } from '../../../../support/network/own-network.ts';
import { findBinary } from '../../../../support/real/process/binaries.ts';
import { ServerProcess } from '../../../../support/real/process/server-process.ts';
import { startRegistry } from '../../../../support/real/registry.ts';
import { ScratchFolder } from '../../../../support/real/scratch-folder.ts';

const CONTAINERD_SOCKET = '/run/test-containerd.sock';
const DOCKER_HOST = 'unix:///run/test-docker.sock';
const CONTAINERD = `version = 3
root = "/run/containerd-data"
imports = []
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.grpc.v1.cri"]
`;
const DAEMON = {
  hosts: [DOCKER_HOST],
  containerd: CONTAINERD_SOCKET,
  'data-root': '/run/docker-data',
  // The default parent would stay on the machine.
  'cgroup-parent': '/',
  'userland-proxy': false,
  iptables: false,
};

requireOwnNetwork();
await ip('link set lo up');
// This hides the sockets of the machine's own Docker, and the daemons' files end with the namespace.
await command('mount', '-t', 'tmpfs', 'run', '/run');

const folder = new ScratchFolder('docker');
await using registry = await startRegistry();
const programs = groups.docker.map((name) => dirname(findBinary(name)));
const cliPluginsExtraDirs = [findBinary('buildx'), findBinary('compose')].map(dirname);
Object.assign(process.env, {
  PATH: [...programs, process.env['PATH']].join(':'),
  CONTAINERD_ADDRESS: CONTAINERD_SOCKET,
  DOCKER_HOST,
  DOCKER_CONFIG: dirname(folder.write('config.json', JSON.stringify({ cliPluginsExtraDirs }))),
  SSL_CERT_FILE: registry.caFile,
  REGISTRY: `${registry.host}/team`,
});

await ServerProcess.start(
  'containerd',
  [`--config=${folder.write('containerd.toml', CONTAINERD)}`, `--address=${CONTAINERD_SOCKET}`],
  folder,
  async () => existsSync(CONTAINERD_SOCKET),
);
await ServerProcess.start(
  'dockerd',
  [`--config-file=${folder.write('daemon.json', JSON.stringify(DAEMON))}`],
  folder,
  () => command('docker', 'version'),
);
const login = ['login', registry.host, `--username=${registry.user}`, '--password-stdin'];
await execute('docker', login, { input: registry.password });
console.log(await command('sh', '-ec', process.argv[2] ?? ''));
