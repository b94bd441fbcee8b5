/** Workloads with each kind of error that the API server denies, and what they become once its advice is followed. */
import { ANNOTATION } from '../../../src/shared/wire/annotations.ts';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { agentPod, podAskingFor } from '../../../test/support/inject/pods.ts';
import { keyRef } from '../../../test/support/inject/references.ts';
import type { Team } from '../../headlines/team.ts';
import { CONTROLLERS } from '../../support/controllers.ts';
import { TeamApp } from '../../support/team-app.ts';

export const STATIC_ROLE = 'database/static-creds/web';
const PASSWORD = `${STATIC_ROLE}#password`;
const SERIAL = 'pki/issue/web#serial_number common_name=web';

export interface Case {
  readonly faulty: KubeObject;
  readonly corrected: KubeObject;
  /** What the corrected app prints. */
  readonly gets: 'kv' | 'serial' | 'password';
}

type Texts = Record<string, string>;
type Change = (workload: KubeObject) => void;

const podOf = (workload: KubeObject) => workload.spec.template.spec;
const webOf = (workload: KubeObject) => podOf(workload).containers[0];

/** Makes the app print this file, if it exists. */
function reading(file: string): Change {
  return (workload) => {
    const { command } = webOf(workload);
    command[2] = `[ -f ${file} ] && KEY=$(cat ${file}); ${command[2]}`;
  };
}

const withSubPath: Change = (workload) => {
  podOf(workload).volumes.push({ name: 'kubernetes-vault', emptyDir: { medium: 'Memory' } });
  webOf(workload).volumeMounts.push({
    name: 'kubernetes-vault',
    subPath: 'key',
    mountPath: '/key',
  });
  reading('/key')(workload);
};

/** The app reads a virtual Secret, beside a container that gets everything else. */
const besideOther: Change = (workload) => {
  podOf(workload).containers.push({ ...structuredClone(webOf(workload)), name: 'other' });
  webOf(workload).env.push(keyRef('KEY', 'key', { name: 'db' }));
};

const onDelete: Change = (workload) => {
  workload.kind = 'StatefulSet';
  workload.spec.updateStrategy = { type: 'OnDelete' };
};

export function faultyApps({ reader, namespace, folder }: Team) {
  const KV = `KEY = ${folder}/api#key`;

  /** A Deployment whose app prints the variable KEY. */
  function app(name: string, annotations: Texts, ...changes: Change[]): KubeObject {
    const { manifest } = new TeamApp(reader, namespace);
    const labels = { app: name, test: 'faulty' };
    manifest.metadata = { name, namespace, labels };
    manifest.spec.selector.matchLabels = labels;
    // Otherwise it rejects an empty key.
    webOf(manifest).env = [{ name: 'REJECTS', value: 'typo' }];
    manifest.spec.template.metadata = {
      annotations: podAskingFor(annotations).metadata.annotations,
      labels,
    };
    for (const change of changes) change(manifest);
    return manifest;
  }

  /** The advice changes only annotations. */
  const annotated = (
    name: string,
    gets: Case['gets'],
    before: Texts,
    advice: Texts,
    ...changes: Change[]
  ): Case => ({
    faulty: app(name, before, ...changes),
    corrected: app(name, { ...before, ...advice }, ...changes),
    gets,
  });
  /** The advice leads to the plainest app. */
  const plain = (name: string, annotations: Texts, ...changes: Change[]): Case => ({
    faulty: app(name, annotations, ...changes),
    corrected: app(name, { env: KV }),
    gets: 'kv',
  });
  const ROLLOUT = { 'on-change': 'rollout' };
  const RESTART = { 'on-change': 'restart' };
  const onItself =
    (annotations: Texts): Change =>
    (workload) => {
      workload.metadata.annotations = annotations;
    };
  const inNamespace =
    (other: string): Change =>
    (workload) => {
      workload.metadata.namespace = other;
    };
  const template = `{{ with secret "${folder}/api" }}{{ .Data.data.key }}{{ end }}`;
  const injector = agentPod({
    'agent-inject-secret-db': `${folder}/api`,
    'agent-inject-template-db': template,
  }).metadata.annotations;

  /** Their pods start. */
  const starting: readonly Case[] = [
    annotated('expiring', 'serial', { env: `KEY = ${SERIAL}` }, ROLLOUT),
    annotated('restarting', 'serial', { env: `KEY = ${SERIAL}` }, RESTART),
    annotated('ignoring', 'serial', { env: `KEY = ${SERIAL}` }, { 'on-expiry': 'ignore' }),
    annotated('static', 'password', { env: `KEY = ${PASSWORD}`, ...ROLLOUT }, RESTART),
    annotated('sub-path', 'password', { secrets: `key = ${PASSWORD}` }, RESTART, withSubPath),
    annotated(
      'no-sidecar',
      'serial',
      { secrets: `key = ${SERIAL}`, renew: 'false', folder: '/s' },
      ROLLOUT,
      reading('/s/key'),
    ),
    annotated(
      'unrestarted',
      'password',
      { 'as-secret': `db/key = ${PASSWORD}`, ...RESTART, containers: 'other' },
      { containers: 'other, web' },
      besideOther,
    ),
    plain('misplaced', {}, onItself({ [ANNOTATION.env]: KV })),
    plain('misspelt', { evn: KV }),
    plain('system', { env: KV }, inNamespace('kube-system')),
    plain('with-controllers', { env: KV }, inNamespace(CONTROLLERS)),
    plain('overridden', { env: KV }, (one) =>
      webOf(one).env.push({ name: 'KEY', value: 'changeme' }),
    ),
    {
      faulty: app('escaped', { env: `KEY = {{\`${template}\`}}` }),
      corrected: app('escaped', { env: `KEY = ${template}` }),
      gets: 'kv',
    },
    {
      faulty: app('injector', {}, reading('/vault/secrets/db'), onItself(injector)),
      corrected: app('injector', {}, reading('/vault/secrets/db'), (one) => {
        one.spec.template.metadata.annotations = injector;
      }),
      gets: 'kv',
    },
  ];
  /** No pod starts with these errors, so each comes in a second revision, after the corrected one. */
  const failing: readonly Case[] = [
    plain('wrong-value', { env: KV, 'on-change': 'Rollout' }),
    plain('commented', { env: `${KV} # the API's key` }),
    plain('wrong-option', { env: KV.replace('=', '[optinal] =') }),
    plain('parent', { env: 'KEY = ../api#key' }),
  ];
  /** These have an error only while the feature is disabled. */
  const withoutHealing = [
    annotated('on-delete', 'serial', { env: `KEY = ${SERIAL}`, ...ROLLOUT }, RESTART, onDelete),
    annotated('short', 'serial', { env: `KEY = ${SERIAL} ttl=50m`, ...ROLLOUT }, RESTART),
  ];
  const withoutRollouts = [
    annotated('no-rollouts', 'serial', { env: `KEY = ${SERIAL}`, ...ROLLOUT }, RESTART),
  ];

  const mounting = app('mounting', { env: KV, templates: 'files' }, (one) => {
    podOf(one).volumes.push({ name: 'files', configMap: { name: 'files' } });
    webOf(one).volumeMounts.push({ name: 'files', mountPath: '/files' });
  });
  return {
    KV,
    app,
    starting,
    failing,
    withoutHealing,
    withoutRollouts,
    /** The API server denies it, and the leader must still roll it out. */
    rolling: app('rolling', { env: KV, secrests: 'key = ./api#key', ...ROLLOUT }),
    /** Only `check` finds the errors of these two. */
    mounting,
    nullField: app('null-field', { env: `KEY = ${folder}/null#key` }),
  };
}
