/**
 * Counts what idle controllers, a sidecar and the Injector's agent add to a real audit log. `make bench-audit-log` runs it,
 * and docs/reference/sizing.md has the method and the results. The bytes include each request and its response. The programs
 * run as plain processes, with their usual probes. Jitter shortens each interval, so a sidecar averages 320 reads a day.
 */
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ANNOTATION } from '../src/shared/wire/annotations.ts';
import { linesOf, type VaultLine } from '../test/faults/rig/read-audit.ts';
import { startControlPlane } from '../test/support/real/control-plane.ts';
import { createAll } from '../test/support/real/kube-objects.ts';
import { startOpenBao } from '../test/support/real/openbao.ts';
import { findBinary } from '../test/support/real/process/binaries.ts';
import { freePort } from '../test/support/real/process/free-port.ts';
import { ScratchFolder } from '../test/support/real/scratch-folder.ts';
import { kvOn } from '../test/support/setup.ts';
import { until } from '../test/support/until.ts';
import { installControllers, startPod } from './operator/ours.ts';
import { type Stage, writeSecret } from './operator/stage.ts';
import { createLab } from './rig/lab.ts';
import { type Program, startProgram } from './rig/program.ts';

const COUNTED_SECONDS = 600;
/** The shortest `vault-refresh` that the chart allows by default. The counts are scaled to the default interval. */
const INTERVAL_SECONDS = 30;
const DEFAULT_INTERVAL_SECONDS = 300;
const NAMESPACE = 'shop';
const APP = 'web';
const SECRET = `secret/data/apps/${NAMESPACE}/${APP}`;

const SPEEDUP = DEFAULT_INTERVAL_SECONDS / INTERVAL_SECONDS;
/** A token's display name begins with the mount of its auth method. */
const CLIENTS = [
  { name: 'Three idle controllers', mount: 'prod-accounts', speedup: 1 },
  { name: 'A sidecar', mount: 'prod-pods', speedup: SPEEDUP },
  { name: "The Injector's agent", mount: 'kubernetes', speedup: SPEEDUP },
];

report(await recordAuditLog());

async function recordAuditLog(): Promise<VaultLine[]> {
  await using undo = new AsyncDisposableStack();
  const lab = undo.use(createLab(await freePort(), new ScratchFolder('audit-log')));
  const plane = undo.use(await startControlPlane());
  const vault = undo.use(await startOpenBao({ tls: true, audit: true }));
  const secrets = { namespaces: [NAMESPACE], names: [APP], intervalSeconds: INTERVAL_SECONDS };
  const stage: Stage = { lab, plane, vault, undo, ...secrets };
  await kvOn(vault);
  await writeSecret(vault, { namespace: NAMESPACE, name: APP });
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name: NAMESPACE } });
  const metadata = { namespace: NAMESPACE, name: APP };
  await createAll(plane, [{ apiVersion: 'v1', kind: 'ServiceAccount', metadata }]);

  const programs = [
    ...(await installControllers(stage)),
    ...(await startApp(stage)),
    await startAgent(stage),
  ];
  const run = (seconds: number) =>
    Promise.race([sleep(seconds * 1_000), ...programs.map(({ died }) => died)]);
  // The requests of the start don't count.
  await run(INTERVAL_SECONDS);
  const { version } = await vault.request<{ version: string }>('GET', 'sys/health');
  console.log(`Counting for ${COUNTED_SECONDS} s, on a server of version ${version}`);
  const start = statSync(vault.auditFile).size;
  await run(COUNTED_SECONDS);
  return linesOf(readFileSync(vault.auditFile).subarray(start).toString());
}

function startApp(stage: Stage): Promise<Program[]> {
  const port = stage.lab.initPort;
  const annotations = {
    [ANNOTATION.secrets]: `key = ${SECRET}#key`,
    [ANNOTATION.refresh]: `${INTERVAL_SECONDS}s`,
    [ANNOTATION.initPort]: String(port),
  };
  const app = { name: APP, image: APP, command: ['node', '--eval', 'setInterval(() => {}, 1e9)'] };
  const template = {
    metadata: { annotations },
    spec: { serviceAccountName: APP, containers: [app] },
  };
  const deployment = { metadata: { namespace: NAMESPACE, name: APP }, spec: { template } };
  return startPod(stage, deployment, { host: '127.9.1.1', port });
}

/** The configuration is what the Injector generates for one secret with a template, and an interval for static secrets. */
async function startAgent(stage: Stage): Promise<Program> {
  const { lab, plane, vault, undo } = stage;
  await createAgentRole(stage);
  const folder = lab.folder();
  const file = (name: string) => join(folder, name);
  await plane.writeServiceAccountDir(NAMESPACE, APP, file('account'));
  const login = { role: APP, token_path: file('account/token') };
  const contents = `{{ with secret "${SECRET}" }}{{ .Data.data.key }}{{ end }}`;
  const config = {
    auto_auth: {
      method: { type: 'kubernetes', mount_path: 'auth/kubernetes', config: login },
      sink: [{ type: 'file', config: { path: file('.vault-token') } }],
    },
    exit_after_auth: false,
    pid_file: file('.pid'),
    vault: { address: vault.addr, ca_cert: vault.caFile },
    template: [{ destination: file('key'), contents, left_delimiter: '{{', right_delimiter: '}}' }],
    template_config: {
      exit_on_retry_failure: true,
      static_secret_render_interval: `${INTERVAL_SECONDS}s`,
    },
  };
  writeFileSync(file('config.json'), JSON.stringify(config));
  const agent = undo.use(
    startProgram({
      name: 'the agent',
      command: findBinary('openbao'),
      args: ['agent', `-config=${file('config.json')}`],
      env: { HOME: folder },
      log: file('agent.log'),
    }),
  );
  const hasRendered = () => existsSync(file('key'));
  await Promise.race([until('the agent has written the secret', hasRendered, 60_000), agent.died]);
  return agent;
}

async function createAgentRole({ plane, vault }: Stage): Promise<void> {
  const policy = `path "${SECRET}" { capabilities = ["read"] }`;
  await vault.request('POST', `sys/policies/acl/${APP}`, { policy });
  await vault.request('POST', 'sys/auth/kubernetes', { type: 'kubernetes' });
  await vault.request('POST', 'auth/kubernetes/config', {
    kubernetes_host: plane.url,
    kubernetes_ca_cert: plane.caPem,
    token_reviewer_jwt: plane.adminToken,
    disable_local_ca_jwt: true,
  });
  await vault.request('POST', `auth/kubernetes/role/${APP}`, {
    bound_service_account_names: APP,
    bound_service_account_namespaces: NAMESPACE,
    token_policies: APP,
    token_period: '24h',
  });
}

function report(log: readonly VaultLine[]): void {
  const clientOf = ({ auth }: VaultLine) =>
    CLIENTS.find(({ mount }) => auth?.display_name?.startsWith(mount));
  for (const [client, lines] of Map.groupBy(log, clientOf)) {
    const requests = lines.filter(({ type }) => type === 'request');
    const bytes = Buffer.byteLength(lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
    const days = (COUNTED_SECONDS * (client?.speedup ?? 1)) / 86_400;
    const daily = `${Math.round(requests.length / days)} requests and ${(bytes / days / 1e6).toFixed(2)} MB a day`;
    console.log(
      `${client?.name ?? 'Unknown clients'}: ${daily}, from ${bytes} bytes for these requests:`,
    );
    for (const [path, { length }] of Map.groupBy(requests, ({ request }) => request.path))
      console.log(`  ${length} ${path}`);
  }
}
