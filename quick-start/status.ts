/** Adds Vault and the apps to `kubernetes-vault status`. */
import { adviceFromPods } from './advice.ts';
import { list, ownNamespaces } from './cluster.ts';
import type { Options } from './command-line.ts';
import { commandsFor, run, succeeds, Trouble } from './shell.ts';

interface Deployment {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly replicas: number };
  readonly status: { readonly readyReplicas?: number };
}

/** @throws Trouble if something is wrong */
export function showStatus(options: Options): void {
  const { kubectl, inContext } = commandsFor(options);
  if (ownNamespaces(kubectl).length === 0)
    throw new Trouble('the quick start is not installed in this cluster', 'run `up`');

  const apps = list<Deployment>(kubectl, 'deployments -n sample-app');
  let isReady = apps.length > 0;
  for (const { metadata, spec, status } of apps) {
    const { readyReplicas = 0 } = status;
    console.log(`${metadata.name}: ${readyReplicas} of ${spec.replicas} pods are ready`);
    isReady &&= readyReplicas >= spec.replicas;
  }
  console.log('\n$ kubernetes-vault status');
  const isWorking = run(`node dist/command.mjs status${inContext} -n kubernetes-vault`);

  const hasRole = (vaultCli: string) =>
    succeeds(`${commandsFor({ ...options, vaultCli }).bao} read auth/approle/role/sample-app`);
  if (!['bao', 'vault'].some(hasRole)) {
    const what = 'Vault is not running, or has lost its data in a restart';
    throw new Trouble(what, ...adviceFromPods(kubectl), 'run `up` again');
  }
  if (isReady && isWorking) return;
  throw new Trouble(
    'not everything is ready',
    ...adviceFromPods(kubectl),
    `look for the cause: node dist/command.mjs doctor${inContext}`,
    'or run `up` again, which adds what is missing',
  );
}
