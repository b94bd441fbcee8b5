/** Runs the programs of External Secrets as plain processes, and connects its webhook to the API server. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { createAll } from '../../test/support/real/kube-objects.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { freePort } from '../../test/support/real/process/free-port.ts';
import { until } from '../../test/support/until.ts';
import { type Program, startProgram } from '../rig/program.ts';
import type { Stage } from './stage.ts';

export const THEIR_NAMESPACE = 'external-secrets';
/** The name of the webhook's Service, and of the Secret with its certificate. */
const WEBHOOK = 'external-secrets-webhook';
const READY_WITHIN_MS = 120_000;

export function startTheirProgram(
  { lab, plane, undo }: Stage,
  name: string,
  args: readonly string[],
): Program {
  return undo.use(
    startProgram({
      name: `the ${name} of External Secrets`,
      command: findBinary('external-secrets'),
      args: [...args, '--metrics-addr=0'],
      env: plane.laptop(),
      log: join(lab.folder(), `external-secrets-${name}.log`),
    }),
  );
}

/** Returns once the webhook validates ExternalSecrets, with a certificate from the cert-controller. */
export async function startWebhook(
  stage: Stage,
): Promise<{ webhook: Program; certController: Program }> {
  const port = await freePort();
  const metadata = { namespace: THEIR_NAMESPACE, name: WEBHOOK };
  // There is no kube-proxy to route a cluster IP.
  const spec = { type: 'ExternalName', externalName: 'localhost' };
  await createAll(stage.plane, [
    { apiVersion: 'v1', kind: 'Secret', metadata },
    { apiVersion: 'v1', kind: 'Service', metadata, spec },
  ]);
  const certController = startTheirProgram(stage, 'cert-controller', [
    'certcontroller',
    `--service-namespace=${THEIR_NAMESPACE}`,
    `--secret-namespace=${THEIR_NAMESPACE}`,
    // Its chart sets this, to save memory.
    '--enable-partial-cache',
    '--healthz-addr=0',
  ]);
  const folder = await Promise.race([mountCertificate(stage), certController.died]);
  const webhook = startTheirProgram(stage, 'webhook', [
    'webhook',
    `--port=${port}`,
    `--dns-name=${WEBHOOK}.${THEIR_NAMESPACE}.svc`,
    `--cert-dir=${folder}`,
    '--healthz-addr=0',
  ]);
  await createAll(stage.plane, [webhookConfiguration(port)]);
  await Promise.race([untilValidating(stage), webhook.died, certController.died]);
  return { webhook, certController };
}

async function mountCertificate({ lab, plane }: Stage): Promise<string> {
  const path = `/api/v1/namespaces/${THEIR_NAMESPACE}/secrets/${WEBHOOK}`;
  const read = async () =>
    (await plane.request<{ data?: Record<string, string> }>('GET', path)).data;
  const files = await until('the webhook has a certificate', read, READY_WITHIN_MS);
  const folder = lab.folder();
  for (const [name, data] of Object.entries(files))
    writeFileSync(join(folder, name), data, 'base64');
  return folder;
}

function webhookConfiguration(port: number): KubeObject {
  const webhooks = ['externalsecret', 'secretstore'].map((kind) => ({
    name: `validate.${kind}.external-secrets.io`,
    rules: [
      {
        apiGroups: ['external-secrets.io'],
        apiVersions: ['v1'],
        operations: ['CREATE', 'UPDATE', 'DELETE'],
        resources: [`${kind}s`],
      },
    ],
    clientConfig: {
      service: {
        namespace: THEIR_NAMESPACE,
        name: WEBHOOK,
        port,
        path: `/validate-external-secrets-io-v1-${kind}`,
      },
    },
    admissionReviewVersions: ['v1'],
    sideEffects: 'None',
    // The first copies can saturate the machine.
    timeoutSeconds: 30,
  }));
  return {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    metadata: { name: WEBHOOK, labels: { 'external-secrets.io/component': 'webhook' } },
    webhooks,
  };
}

/** Only the webhook rejects an ExternalSecret without data. */
async function untilValidating({ plane }: Stage): Promise<void> {
  const apiVersion = 'external-secrets.io/v1';
  const path = `/apis/${apiVersion}/namespaces/${THEIR_NAMESPACE}/externalsecrets?dryRun=All`;
  const empty = { apiVersion, kind: 'ExternalSecret', metadata: { name: 'empty' }, spec: {} };
  const isDenied = () =>
    assert.rejects(plane.request('POST', path, empty), /denied the request/).then(() => true);
  await until('the webhook validates ExternalSecrets', isDenied, READY_WITHIN_MS);
}
