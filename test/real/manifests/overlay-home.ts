import { cpSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { configText, type KubeObject } from '../../support/chart/rendered-chart.ts';
import { commandsIn } from '../../support/docs/markdown.ts';
import { execute } from '../../support/execute.ts';
import type { Controller } from '../../support/installation/controller.ts';
import {
  type Installation,
  type PodWish,
  sharedInstallation,
} from '../../support/installation/installation.ts';
import { overlayCommands } from '../../support/quick-start-commands.ts';
import { type ControlPlane, startControlPlane } from '../../support/real/control-plane.ts';
import { named } from '../../support/real/kube-objects.ts';
import { findBinary } from '../../support/real/process/binaries.ts';
import { DEPLOY, kustomized, type Overlay } from './kubectl.ts';

const NAMESPACE = 'kubernetes-vault';
/** The namespace, the AppRole, and the service account. */
const APP = 'sample-app';

/** Texts, and their replacements on this machine. */
export type Instead = Readonly<Record<string, string>>;

/** In a test, Vault's CLI runs without a pod, and no pod ever starts. */
const KUBECTL = `kubectl() {
  case "$1" in
    exec) while [ "$1" != -- ]; do shift; done; shift 2; "$OPENBAO" "$@" ;;
    rollout | logs) ;;
    *) "$KUBECTL" "$@" ;;
  esac
}`;

/**
 * Real servers after the commands that set up an overlay, run in a copy of deploy/.
 * @param instead replacements in the commands, because this machine is no cluster
 */
export async function installOverlay(overlay: Overlay, instead?: (plane: ControlPlane) => Instead) {
  const starting = startControlPlane({ auditAccountsOf: NAMESPACE });
  const tls = overlay === 'secured-external-ca';
  const home = await sharedInstallation({ plane: starting, tls, audit: true, bare: {} });
  const [plane, { vault, roleIds }] = [await starting, home.servers];
  // The initial content of a Vault in development mode.
  await vault.request('POST', 'sys/mounts/secret', { type: 'kv', options: { version: '2' } });
  await carryOut(replaced(commandsOf(overlay), instead?.(plane)), home);
  // The pods that tests write by hand have no security context; accepted.test.ts is about that.
  const labels = { 'pod-security.kubernetes.io/enforce': 'privileged' };
  await plane.request('PATCH', `/api/v1/namespaces/${APP}`, { metadata: { labels } });
  const objects = await kustomized(overlay);
  const [{ env }] = named(objects, 'Deployment', APP).spec.template.spec.initContainers;
  roleIds.set(APP, env.find(({ name }: KubeObject) => name === 'VAULT_ROLE_ID').value);
  return {
    ...{ home, plane, vault, objects },
    /** Starts the controller with the overlay's configuration and its service account, and no other rights. */
    startController(instead: Instead): Promise<Controller> {
      const { metrics, health, peer } = home.ports;
      const config = replaced(configText(objects), {
        ...instead,
        'prometheus:': `health: { port: ${health} }\npeerPort: ${peer}\nprometheus:`,
        'port: 9102': `address: 127.0.0.1\n  port: ${metrics}`,
      });
      const environment = { KUBERNETES_NAMESPACE: NAMESPACE, POD_IP: '127.0.0.1' };
      return home.startWithFile(home.write('kubernetes-vault.yml', config), { environment });
    },
    /** A pod of the sample app, whose init container has started. */
    pod: (wish?: PodWish) =>
      home.pod({ role: APP, namespace: APP, but: (pod) => pod.withServiceAccount(APP), ...wish }),
  };
}

/** The quick start's commands come from its program, and those of the other overlays from their READMEs. */
function commandsOf(overlay: Overlay): string {
  if (overlay === 'quick-start') return overlayCommands();
  return commandsIn(readFileSync(join(DEPLOY, overlay, 'README.md'), 'utf8'));
}

async function carryOut(commands: string, home: Installation): Promise<void> {
  const { plane, vault } = home.servers;
  const cwd = home.file('checkout');
  cpSync(DEPLOY, join(cwd, 'deploy'), { recursive: true });
  const env = {
    ...{ PATH: `${dirname(process.execPath)}:/usr/bin:/bin`, HOME: cwd, ...plane.laptop() },
    ...{ KUBECTL: findBinary('kubectl'), OPENBAO: findBinary('openbao') },
    ...{ VAULT_ADDR: vault.addr, VAULT_TOKEN: vault.rootToken },
    VAULT_CACERT: vault.caPem && vault.caFile,
  };
  await execute('bash', ['-euo', 'pipefail', '-c', `${KUBECTL}\n${commands}`], { cwd, env });
}

function replaced(original: string, instead: Instead = {}): string {
  return Object.entries(instead).reduce((text, [from, to]) => {
    if (!text.includes(from)) throw new Error(`there is no "${from}" to replace`);
    return text.replaceAll(from, to);
  }, original);
}
