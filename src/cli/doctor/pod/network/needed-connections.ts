/** Finds the ends of the connections that a waiting pod needs: the push, Vault and DNS. */

import { isIP } from 'node:net';
import { count, text } from '../../../../shared/base/json.ts';
import { fixedVaultUrl } from '../../../../shared/kube/init-facts.ts';
import type { Pod, Service, StringMap } from '../../../../shared/wire/kubernetes.ts';
import { CONTROLLER_LABELS, endpointOf } from '../../../common/network/endpoints.ts';
import { type Connection, type Endpoint, portNamed } from '../../../common/network/policy-rules.ts';
import type { NeededConnection } from './allowing-policy.ts';
import type { ClusterObjects } from './cluster-objects.ts';

/** One purpose, with a connection for each pair of pods that may serve it. */
export interface Need {
  readonly subject: 'push' | 'controllers-to-vault' | 'dns' | 'vault';
  /** Such as "the pod from reaching Vault". */
  readonly words: string;
  readonly connections: readonly NeededConnection[];
  /** The reverse connections, which serve the same purpose. */
  readonly reverse?: Need;
}

export interface WaitingPod {
  readonly json: Pod;
  readonly initContainer: string | undefined;
  /** Undefined if the pod gets no push. */
  readonly pushPort: number | undefined;
  /** Undefined if the pod opens no reverse connections. */
  readonly reversePort?: number | undefined;
}

export interface Installation {
  readonly serviceNamespace: string;
  readonly service: string;
  readonly vaultUrl: URL;
}

type Destination = Omit<NeededConnection, 'from' | 'fromLabels'>;

const DNS_SERVICES = [
  ['kube-system', 'kube-dns'],
  ['openshift-dns', 'dns-default'],
] as const;

export async function findNeeds(
  objects: ClusterObjects,
  { json, initContainer, pushPort, reversePort }: WaitingPod,
  { serviceNamespace: home, service, vaultUrl }: Installation,
): Promise<Need[]> {
  const namespace = json.metadata?.namespace ?? '';
  const pod = endpointOf(json, namespace, await objects.namespace(namespace));
  const fromPod = (all: readonly Destination[]) => all.map((one) => ({ ...one, from: pod }));
  const needs: Need[] = [];
  if (pushPort !== undefined) {
    const fromLabels = selectorOf(await objects.service(home, service)) ?? CONTROLLER_LABELS;
    const controllers = await podsWith(objects, home, fromLabels);
    const fromControllers = (all: readonly Destination[]) =>
      controllers.flatMap((from) => all.map((one) => ({ ...one, from, fromLabels })));
    const reverseTo = async (port: number): Promise<Need> => {
      const dns = await findDns(objects, json);
      // The DNS pods often listen on another port than 53, which a policy's author easily overlooks.
      const dnsWords = dns[0] === undefined ? 'DNS' : `DNS (port ${dns[0].port})`;
      return {
        subject: 'push',
        words: `the pod from reaching ${dnsWords} or port ${port} of the controllers`,
        connections: fromPod([
          ...controllers.map((to) => ({
            to,
            toLabels: fromLabels,
            port,
            protocol: 'TCP' as const,
          })),
          ...dns,
        ]),
      };
    };
    needs.push(
      {
        subject: 'push',
        words: `the controllers from reaching port ${pushPort} of the pod`,
        connections: fromControllers([{ to: pod, port: pushPort, protocol: 'TCP' }]),
        ...(reversePort !== undefined && { reverse: await reverseTo(reversePort) }),
      },
      {
        subject: 'controllers-to-vault',
        words: 'the controllers from reaching Vault',
        connections: fromControllers(await findVault(objects, vaultUrl, home)),
      },
    );
  }
  const url = fixedVaultUrl(initContainer, json.spec) ?? vaultUrl;
  if (ipOf(url) === undefined) {
    const connections = fromPod(await findDns(objects, json));
    needs.push({ subject: 'dns', words: 'the pod from reaching DNS', connections });
  }
  const connections = fromPod(await findVault(objects, url, namespace));
  return [...needs, { subject: 'vault', words: 'the pod from reaching Vault', connections }];
}

function ipOf({ hostname }: URL): string | undefined {
  const host = hostname.replace(/^\[|\]$/g, '');
  return isIP(host) === 0 ? undefined : host;
}

/** @param caller the namespace in which a name without a dot is looked up */
async function findVault(
  objects: ClusterObjects,
  url: URL,
  caller: string,
): Promise<Destination[]> {
  const port = Number(url.port || (url.protocol === 'https:' ? 443 : 80));
  const ip = ipOf(url);
  // The pods of a StatefulSet have names such as vault-0.vault-internal.vault.svc.
  const inCluster =
    /(?:^|\.)([^.]+)\.([^.]+)\.svc(?:\.|$)/.exec(url.hostname) ??
    /^([^.]+)(?:\.([^.]+))?$/.exec(url.hostname);
  const [, name, namespace = caller] = (ip === undefined && inCluster) || [];
  const pods = name && (await behindService(objects, namespace, name, { port, protocol: 'TCP' }));
  if (pods) return pods;
  if (name === undefined || !/\.svc(\.|$)/.test(url.hostname)) {
    return [{ to: { ip }, port, protocol: 'TCP' }];
  }
  // The Service cannot be read, or has no selector, so only its namespace is known.
  const to = endpointOf(undefined, namespace, await objects.namespace(namespace));
  return [{ to, port, protocol: 'TCP' }];
}

async function findDns(objects: ClusterObjects, pod: Pod): Promise<Destination[]> {
  const dns = { port: 53, protocol: 'UDP', isDns: true } as const;
  const dnsPolicy = pod.spec?.dnsPolicy;
  if (dnsPolicy === 'Default' || dnsPolicy === 'None') return [{ ...dns, to: { ip: undefined } }];
  for (const [namespace, name] of DNS_SERVICES) {
    const pods = await behindService(objects, namespace, name, dns);
    if (pods) return pods.map((one) => ({ ...one, isDns: true }));
  }
  const to = endpointOf(undefined, 'kube-system', await objects.namespace('kube-system'));
  return [{ ...dns, to }];
}

/** The pods to which a Service leads, each with its target port. Undefined without such a Service. */
async function behindService(
  objects: ClusterObjects,
  namespace: string,
  name: string,
  { port, protocol }: Pick<Connection, 'port' | 'protocol'>,
): Promise<Destination[] | undefined> {
  const service = await objects.service(namespace, name);
  const toLabels = selectorOf(service);
  if (toLabels === undefined) return undefined;
  // The name of a headless Service stands for the pods' own addresses, so nothing translates the port.
  const ports = service?.spec?.clusterIP === 'None' ? [] : service?.spec?.ports;
  const target = ports?.find(
    (one) => one.port === port && (one.protocol ?? 'TCP') === protocol,
  )?.targetPort;
  return (await podsWith(objects, namespace, toLabels)).map((to) => {
    const named = portNamed(to.pod?.ports ?? [], text(target) ?? '', protocol);
    return { to, toLabels, protocol, port: count(target) ?? named ?? port };
  });
}

function selectorOf(service: Service | undefined): StringMap | undefined {
  const selector = service?.spec?.selector ?? {};
  return Object.keys(selector).length > 0 ? selector : undefined;
}

/** If no pod can be read, one endpoint with these labels stands for them all. */
async function podsWith(
  objects: ClusterObjects,
  namespace: string,
  labels: StringMap,
): Promise<Endpoint[]> {
  const home = await objects.namespace(namespace);
  const running = ((await objects.pods(namespace, labels)) ?? []).filter(
    (pod) => pod.status?.phase === 'Running',
  );
  if (running.length === 0) return [endpointOf(undefined, namespace, home, labels)];
  return running.map((pod) => endpointOf(pod, namespace, home));
}
