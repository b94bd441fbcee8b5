import http from 'node:http';
import https from 'node:https';
import type { Clock } from '../../../shared/base/clock.ts';
import { connectionRemedy } from '../../../shared/base/connection-problem.ts';
import { messageOf } from '../../../shared/base/errors.ts';
import { fieldsIn, text } from '../../../shared/base/json.ts';
import { PROXY_DEADLINE_MS, throughProxy } from '../../../shared/base/proxy.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { KubeCredentials } from '../../../shared/kube/api/credentials.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import {
  asKubeError,
  formatRbacRule,
  isKubeError,
  type KubeError,
} from '../../../shared/kube/api/kube-error.ts';
import type { KubeAccess } from '../../../shared/kube/api/kubeconfig.ts';
import { KubeconfigError } from '../../../shared/kube/api/kubeconfig-user.ts';
import { collectionAt, listAll } from '../../../shared/kube/collections.ts';
import type { Query } from '../../../shared/kube/list-watch.ts';
import { isTooOldFor, readVersion } from '../../../shared/kube/versions.ts';
import { trustedCas } from '../../../shared/vault/client/http-agents.ts';
import { A_REAL_SECRET } from '../../../shared/wire/from-vault.ts';
import type { KubeNode, List } from '../../../shared/wire/kubernetes.ts';
import { about, type Finding } from '../finding.ts';
import {
  checkCertificate,
  checkClock,
  examineNodes,
  httpProbe,
  type SeenCertificate,
} from '../probe.ts';

/** Lists a few objects in one request. Returns the error instead of throwing it: for the doctor, it is one more thing to report. */
export async function listFew<T>(
  client: KubeClient,
  path: string,
  query: Query = {},
): Promise<T[] | KubeError> {
  const name = `list ${path.split('/').at(-1)}`;
  const list = await client.json<List<T>>({ name, path, query }).catch(asKubeError);
  return isKubeError(list) ? list : (list.items ?? []);
}

const it = about('kubernetes.api');

/** Checks that the API server responds, its certificate and its clock. Sends no credentials. */
export async function examineApiServer(
  credentials: KubeCredentials,
  clock: Clock,
): Promise<Finding[]> {
  let access: KubeAccess;
  try {
    access = await credentials.access();
  } catch (error) {
    const usual = 'set KUBECONFIG, or run this in a controller pod';
    const { problem, remedy } =
      error instanceof KubeconfigError ? error : { problem: messageOf(error), remedy: usual };
    const reason = `there are no credentials for it: ${sanitize(problem)}`;
    return [it.failed(reason, typeof remedy === 'string' ? sanitize(remedy) : remedy)];
  }
  return await examineNodes(() => examineNode(access, clock), clock, { searches: false });
}

async function examineNode({ server, proxy, tls }: KubeAccess, clock: Clock): Promise<Finding[]> {
  const url = new URL(`${server.href.replace(/\/$/, '')}/version`);
  const { Agent } = url.protocol === 'https:' ? https : http;
  const agent = new Agent({ ...throughProxy(proxy), timeout: PROXY_DEADLINE_MS });
  const { ca, servername } = tls;
  const trusted = trustedCas(ca?.toString());
  const probe = await httpProbe(url, { agent, ca, servername, trusted }, clock);
  const origin = proxy === undefined ? url.origin : `${url.origin} through ${proxy.name}`;
  if (probe.kind === 'failed') {
    const { problem, detail } = probe;
    return [it.failed(`${origin} cannot be reached: ${detail}`, connectionRemedy(problem))];
  }
  const { certificate, status, body, skewMs } = probe;
  const unverified = tls.rejectUnauthorized === false;
  const now = clock.wallClock();
  return [
    checkVersion(origin, status, body),
    ...(certificate === undefined ? [] : [checkShown(certificate, unverified, now)]),
    checkClock('kubernetes.clock', 'the API server', skewMs),
  ];
}

const TRUST = {
  by: 'the cluster CA',
  remedy: 'correct certificate-authority in the kubeconfig, or check what answers at that address',
};

function checkShown(certificate: SeenCertificate, unverified: boolean, now: number): Finding {
  const check = 'kubernetes.certificate';
  if (!unverified) return checkCertificate(check, certificate, TRUST, now);
  const remedy = 'remove insecure-skip-tls-verify from the kubeconfig';
  return about(check).warning('the kubeconfig turns its verification off', remedy);
}

function checkVersion(origin: string, status: number, body: string): Finding {
  const version = text(fieldsIn(body)['gitVersion']);
  if (version !== undefined) return it.ok(`${origin} serves Kubernetes ${sanitize(version)}`);
  // A server that refuses anonymous requests does not tell its version.
  if (status === 401 || status === 403) return it.ok(`${origin} answers`);
  const remedy = 'check what is running at that address: it is not a working API server';
  return it.failed(`${origin} answers with HTTP ${status} and no version`, remedy);
}

/**
 * Names the nodes that would leave variables from Vault empty: those of `vault-env`, and those with a `secretKeyRef`.
 * There is no finding if the API server is old enough to refuse such pods itself.
 * @param hasPolicy the admission policy is installed, which brings the permission to list nodes
 */
export async function examineKubelets(
  client: KubeClient | undefined,
  hasPolicy = false,
): Promise<Finding[]> {
  if (client === undefined) return [];
  const server = await readVersion(client).catch(asKubeError);
  if (isKubeError(server) || isTooOldFor('variables', server)) return [];
  const all = collectionAt(client, '/api/v1/nodes', (node: KubeNode) => ({
    name: node.metadata?.name,
    version: node.status?.nodeInfo?.kubeletVersion,
  }));
  const nodes = await listAll(all).catch(asKubeError);
  const it = about('kubernetes.kubelets');
  if (isKubeError(nodes)) {
    if (!hasPolicy) return [];
    if (nodes.kind !== 'forbidden') return [it.skipped(nodes.message)];
    const rule = formatRbacRule({ group: '', resource: 'nodes', verb: 'list' });
    const reason =
      'no permission to list nodes, so a kubelet that is too old for variables from Vault goes unnoticed';
    return [it.warning(reason, `grant a ClusterRole with ${rule}`)];
  }
  if (nodes.length === 0) return [];
  const old = nodes.filter(({ version }) => isTooOldFor('variables', version));
  if (old.length === 0) return [it.ok('all of them support variables from Vault')];
  const names = sanitize(old.map(({ name, version }) => `${name} (${version})`).join(', '));
  const reason = `${old.length} of ${nodes.length} do not support variables from Vault (vault-env, or a secretKeyRef that we serve): ${names}`;
  return [it.warning(reason, `upgrade these nodes to 1.35, or use files or ${A_REAL_SECRET}`)];
}
