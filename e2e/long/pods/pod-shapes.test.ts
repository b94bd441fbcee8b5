import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { AGENT_LABEL } from '../../../src/cli/common/admission/policy.ts';
import type { Status } from '../../../src/controller/status/status.ts';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import {
  BARE_ROOT,
  type Contexts,
  keyWith,
  specWith,
  user,
} from '../../../test/support/inject/file-owners.ts';
import { agentPod, ENV, ourPod, workload } from '../../../test/support/inject/pods.ts';
import { quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { CONTROLLERS, DOCTOR } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl, kubectlJson } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { logOf, type PodSeen, podsOf, readyPods } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  environmentOf,
  existingVault,
  IDLE_APP,
  inApp,
  installWithPolicy,
  SHOP,
  UPGRADE,
  uninstall,
} from '../../support/shop.ts';

const CANNOT_READ = quoting('deploy/policies/pieces/unreadable-files.yaml', "can't read");
const SIZE = { cpu: '100m', memory: '128Mi' };

/** A pod that reads `path`, with our annotations and with the injector's. */
function bothKinds(name: string, spec: object, path = 'secret/shop/db'): KubeObject[] {
  const pods = [
    ourPod({ env: `DB_PASSWORD = ${path}#password` }, spec),
    agentPod({ 'agent-inject-secret-db': path }, spec),
  ];
  return pods.map((pod, at) => named(`${name}-${at}`, pod));
}

function named(name: string, pod: KubeObject): KubeObject {
  return {
    ...pod,
    metadata: { ...pod.metadata, name, labels: { case: name.replace(/-\d$/, '') } },
  };
}

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;
const put = (data: object) => vault.request('POST', 'secret/data/shop/db', { data });

describe('the pods that people really have', {
  skip: !isOwnCluster() && 'runs Vault on the node',
}, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(reader);
      await installWithPolicy(reader);
      await put({ password: 'first', DB_HOST: 'db', DB_USER: 'shop' });
      await kubectl('label', 'namespace', 'shop', `${AGENT_LABEL}=enabled`);
      await reader.typed(
        `${UPGRADE} --set injection.minRefresh=2s --set-json 'authorization.rules[0].hostNetwork=true'`,
      );
    }),
  );
  afterEach(() =>
    kubectl(
      'delete',
      SHOP,
      'jobs,daemonsets,pods,quota,limitrange',
      '--all',
      '--cascade=foreground',
    ),
  );
  after(async () => {
    await uninstall(reader);
    await vault[Symbol.asyncDispose]();
  });

  test('a quota on limits admits them, and they keep their QoS class, also with pod-level resources', async () => {
    const hard = 'limits.cpu=8,limits.memory=8Gi,requests.cpu=8,requests.memory=8Gi';
    await kubectl('create', 'quota', 'limits', SHOP, `--hard=${hard}`);
    await kubectl('wait', SHOP, 'quota/limits', '--for=jsonpath={.status.used}');
    await applyObjects(
      ...bothKinds('guaranteed', { containers: [{ ...IDLE_APP, resources: { limits: SIZE } }] }),
      ...bothKinds('budget', {
        containers: [{ ...IDLE_APP, resources: { requests: SIZE } }],
        resources: { requests: SIZE, limits: { cpu: '1', memory: '512Mi' } },
      }),
    );
    for (const [name, qosClass] of Object.entries({
      guaranteed: 'Guaranteed',
      budget: 'Burstable',
    })) {
      for (const pod of await readyPods('shop', `case=${name}`, 2))
        assert.partialDeepStrictEqual(pod.status, { qosClass });
    }
  });

  test("an annotation meets a LimitRange's minimum", async () => {
    const limits = [{ type: 'Container', min: { cpu: '50m' } }];
    await applyObjects({
      apiVersion: 'v1',
      kind: 'LimitRange',
      metadata: { name: 'least', namespace: 'shop' },
      spec: { limits },
    });
    const [ours, agent] = bothKinds('least', { containers: [IDLE_APP] });
    ours.metadata.annotations['pod.boostport.com/vault-requests-cpu'] = '50m';
    agent.metadata.annotations['vault.hashicorp.com/agent-requests-cpu'] = '50m';
    await applyObjects(ours, agent);
    await readyPods('shop', 'case=least', 2);
  });

  test('a Job whose secret is missing fails at its backoffLimit, and one that has its secret completes', async () => {
    const job = (pod: KubeObject) => {
      const { spec, ...rest } = workload('Job', pod);
      return { ...rest, spec: { ...spec, backoffLimit: 0 } };
    };
    const containers = [{ ...IDLE_APP, command: ['/usr/bin/node', '--version'] }];
    const failing = ['Never', 'OnFailure'].flatMap((restartPolicy) =>
      bothKinds(restartPolicy.toLowerCase(), { containers, restartPolicy }, 'secret/shop/gone'),
    );
    await applyObjects(...[...failing, ...bothKinds('done', { containers })].map(job));
    await kubectl(
      'wait',
      SHOP,
      'jobs',
      '--selector=case!=done',
      '--for=condition=Failed',
      '--timeout=2m',
    );
    await kubectl(
      'wait',
      SHOP,
      'jobs',
      '--selector=case=done',
      '--for=condition=Complete',
      '--timeout=2m',
    );
    for (const pod of await podsOf('shop', 'case=never'))
      await warningOf(pod, /VaultSecretFailed.*shop\/gone/);
    for (const pod of await podsOf('shop', 'case=done'))
      assert.doesNotMatch(await warningsOf(pod), /Vault/);

    // None of the new controllers has seen the pods fail.
    const controllers = [`--namespace=${CONTROLLERS}`, `deploy/${CONTROLLERS}`];
    await kubectl('rollout', 'restart', ...controllers);
    await kubectl('rollout', 'status', ...controllers, '--timeout=2m');
    const failed = await eventually('the new leader shows the failed pods', async () => {
      const printed = await reader.typed('kubernetes-vault status -o json --filter never');
      const { failed } = JSON.parse(printed) as Status;
      return failed?.count === 2 ? failed : undefined;
    });
    for (const { message, remedy } of failed.groups) assert.match(message + remedy, /shop\/gone/);
    // `typed` throws if the doctor fails.
    assert.match(await reader.typed(DOCTOR), /! pods\.failed +shop\/never-/);
  });

  test("a long Job's sidecar goes on with the token of its first container, and revokes it at the end", async () => {
    const accessors = async () =>
      (await vault.request<KubeObject>('LIST', 'auth/token/accessors')).data.keys as string[];
    const before = await accessors();
    await vault.request('POST', 'auth/approle/role/web/period', { period: 6 });
    await applyObjects(
      workload('Job', named('long', ourPod({ env: ENV }, { containers: [IDLE_APP] }))),
    );
    const [pod] = await readyPods('shop', 'case=long', 1);
    const [accessor, ...others] = (await accessors()).filter((one) => !before.includes(one));
    assert.deepEqual(others, []);
    await eventually('the token is renewed after its first TTL', async () => {
      const { data } = await vault.request<KubeObject>('POST', 'auth/token/lookup-accessor', {
        accessor,
      });
      return data.last_renewal_time > data.creation_time + 6;
    });
    await vault.request('POST', 'auth/approle/role/web/period', { period: 3_600 });
    assert.doesNotMatch(await warningsOf(pod), /Vault/);
    await kubectl('delete', SHOP, 'job/long', '--cascade=foreground');
    await eventually(
      'the token is gone',
      async () => !(await accessors()).includes(accessor ?? ''),
    );
  });

  test("DaemonSets on the host's network run side by side, with the port that `kubectl apply` advises", async () => {
    const spec = { containers: [IDLE_APP], hostNetwork: true };
    for (const [at, pod] of bothKinds('host', spec).entries()) {
      const set = JSON.stringify(workload('DaemonSet', pod));
      const printed = await reader.typed(
        `kubectl apply --dry-run=server -f - 2>&1 <<'EOF'\n${set}\nEOF`,
      );
      assert.match(printed, /Warning: .*vault-init-port: "61000"/);
      pod.metadata.annotations['pod.boostport.com/vault-init-port'] = String(61_000 + at);
      await applyObjects(workload('DaemonSet', pod));
    }
    await readyPods('shop', 'case=host', 2);
  });

  test('a pod whose names or restartPolicy do not fit is told so', async () => {
    const restart = { env: ENV, 'on-change': 'restart' };
    await applyObjects(
      named(
        'volume',
        ourPod({ env: ENV }, { containers: [IDLE_APP], volumes: [{ name: 'kubernetes-vault' }] }),
      ),
      named(
        'agent',
        agentPod({}, { containers: [IDLE_APP], volumes: [{ name: 'kubernetes-vault' }] }),
      ),
      named('once', ourPod(restart, { containers: [{ ...IDLE_APP, restartPolicy: 'Never' }] })),
    );
    for (const [name, text] of Object.entries({
      volume: quoting('deploy/policies/pieces/conflicts.yaml', 'already has a volume'),
      agent: quoting('deploy/policies/pieces/conflicts.yaml', 'already has a volume'),
      once: quoting(
        'deploy/policies/pieces/own-problems.yaml',
        'stop the container',
        / web permanently/,
      ),
    })) {
      await warningOf(await kubectlJson('get', SHOP, `pod/${name}`), text);
    }
  });

  test('files are where the app expects them', async () => {
    const data = {
      'db.conf': '{{ with secret "secret/data/shop/db" }}{{ .Data.data.password }}{{ end }}',
    };
    const annotations = {
      env: 'DB_HOST, DB_USER = secret/shop/db',
      templates: 'shop',
      folder: '/run/secrets',
      refresh: '2s',
    };
    const volumeMounts = [
      { name: 'kubernetes-vault', subPath: 'db.conf', mountPath: '/etc/db.conf' },
      { name: 'inner', mountPath: '/run/secrets/inner' },
    ];
    const volumes = [
      { name: 'kubernetes-vault', emptyDir: { medium: 'Memory' } },
      { name: 'inner' },
    ];
    await applyObjects(
      { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'shop', namespace: 'shop' }, data },
      named('files', ourPod(annotations, { containers: [{ ...IDLE_APP, volumeMounts }], volumes })),
    );
    const [pod] = (await readyPods('shop', 'case=files', 1)) as [PodSeen];
    const read = (path: string) => inApp(pod, `fs.readFileSync('${path}', 'utf8')`);
    assert.partialDeepStrictEqual(await environmentOf(pod), { DB_HOST: 'db', DB_USER: 'shop' });
    assert.equal(await read('/etc/db.conf'), 'first');
    await put({ password: 'second', DB_HOST: 'db', DB_USER: 'shop' });
    await eventually(
      'the file has the new value',
      async () => (await read('/run/secrets/db.conf')) === 'second',
    );
    assert.equal(await inApp(pod, "fs.existsSync('/run/secrets/inner')"), true);
  });

  test('each container can read a private file, or else is named in an Event', async () => {
    const reading = (path: string, apps: Contexts, context = {}) => {
      const read = `fs.readFile('${path}', (error) => console.log(error?.code ?? 'read'))`;
      const [node, flag, idle] = IDLE_APP.command;
      return specWith(apps, context, { ...IDLE_APP, command: [node, flag, `${read}; ${idle}`] });
    };
    const ours = (mode: string, apps: Contexts, context = {}) =>
      ourPod(keyWith(mode), reading('/var/run/secrets/boostport.com/key', apps, context));
    const agent = (annotations: Record<string, string>, file: string, apps: Contexts) =>
      agentPod(annotations, reading(`/vault/secrets/${file}`, apps));
    const mixed = { app: user(4100), root: user(0), other: user(4200), bare: BARE_ROOT };
    const cases: [KubeObject, lockedOut: string[]][] = [
      [ours('0600', mixed, { fsGroup: 4100 }), ['other', 'bare']],
      // The two remedies that the Event names.
      [ours('0440', mixed, { fsGroup: 9 }), []],
      [ours('0600', { app: user(4100), other: user(4100) }), []],
      [ours('0640', { app: user(4100, 9), other: user(4200, 9) }), []],
      [agent({ 'agent-inject-perms-db': '0400' }, 'db', { app: user(4100) }), []],
      [agent({ 'agent-inject-token': 'true' }, 'token', { app: user(4100, 9) }), []],
      [agent({ 'agent-inject-token': 'true' }, 'token', { image: {} }), ['image']],
    ];
    await applyObjects(...cases.map(([pod], at) => named(`private-${at}`, pod)));
    for (const pod of await readyPods('shop', 'case=private', cases.length)) {
      const [{ spec }, lockedOut] = cases[Number(pod.metadata.name.at(-1))] as (typeof cases)[0];
      for (const { name } of spec.containers) {
        const isLockedOut = lockedOut.includes(name);
        const said = await eventually(`${name} has tried`, () => logOf(pod, { container: name }));
        assert.equal(said.trim(), isLockedOut ? 'EACCES' : 'read', `${pod.metadata.name} ${name}`);
        if (isLockedOut)
          await warningOf(pod, new RegExp(`the container ${name} ${CANNOT_READ.source}`));
      }
      if (lockedOut.length === 0) assert.doesNotMatch(await warningsOf(pod), CANNOT_READ);
    }
  });

  test('a copy from `kubectl debug` runs with --keep-annotations, which the doctor advises', async () => {
    await applyObjects(...bothKinds('base', { containers: [IDLE_APP] }));
    for (const {
      metadata: { name },
    } of await readyPods('shop', 'case=base', 2)) {
      const debug = ['debug', SHOP, name, '--container=web', `--image=${IDLE_APP.image}`];
      await kubectl(...debug, `--copy-to=${name}-bare`);
      assert.match(
        await reader.typed(`${DOCTOR} pod shop/${name}-bare || true`),
        /--keep-annotations/,
      );
      await kubectl(...debug, `--copy-to=${name}-copy`, '--keep-annotations');
      await kubectl('wait', SHOP, `pod/${name}-copy`, '--for=condition=Ready', '--timeout=2m');
    }
  });
});

function warningsOf(pod: PodSeen | undefined): Promise<string> {
  return kubectl(
    'get',
    'events',
    SHOP,
    `--field-selector=involvedObject.uid=${pod?.metadata.uid},type=Warning`,
  );
}

async function warningOf(pod: PodSeen, text: RegExp): Promise<void> {
  await eventually(`${pod.metadata.name} has an Event that says ${text.source}`, async () =>
    text.test(await warningsOf(pod)),
  );
}
