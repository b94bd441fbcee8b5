import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { evaluate } from '../../../../src/cli/common/admission/cel.ts';
import { evaluatePolicy, policiesIn } from '../../../../src/cli/common/admission/policy.ts';
import { parseSecrets } from '../../../../src/pod/secrets/plan/grammar.ts';
import {
  functions,
  OWN_FUNCTIONS,
  SPECIAL_FUNCTIONS,
} from '../../../../src/pod/secrets/template/functions.ts';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { envOf, inject, injected, policyWith } from '../../../support/inject/inject.ts';
import {
  APP,
  agentPod,
  FOLDED,
  GATE_MOUNT,
  LEFT_TO_THE_INJECTOR,
  LOGINS,
  MISTAKES,
  ourPod,
  podAskingFor,
  RESTART,
  SERVED,
  SERVED_WITH_LOGINS,
  UNTOUCHED,
  withApp,
  workload,
} from '../../../support/inject/pods.ts';

const roleIds = [
  { approle: 'web', namespaces: '^shop$', roleId: 'id-of-web' },
  { approle: 'billing', namespaces: '^billing$', roleId: 'id-of-billing' },
];
const policy = policyWith({ roleIds });
const FROM_VAULT = { name: 'from-vault.db', key: 'password' };
const names = (list: { name: string }[] = []) => list.map(({ name }) => name);
const initOf = async (pod: object, by = policy) => (await injected(by, pod)).spec.initContainers[0];

test('vault-approle alone gives an ordinary init container with its pins, and the app its volume', async () => {
  const { metadata, spec } = await injected(policy, SERVED.token);
  const [init] = spec.initContainers;
  assert.equal(metadata.annotations['pod.boostport.com/vault-init-container'], init.name);
  assert.equal(init.restartPolicy, undefined);
  assert.deepEqual(envOf(init), {
    VAULT_ADDR: 'https://vault.vault:8200',
    VAULT_APPROLE: 'web',
    VAULT_ROLE_ID: 'id-of-web',
    LOG_LEVEL: 'info',
    WAIT_FOR_SECRETS: 'true',
  });
  assert.deepEqual(spec.containers[0].volumeMounts, [{ ...init.volumeMounts[0], readOnly: true }]);
  assert.deepEqual(spec.volumes, [{ name: 'kubernetes-vault', emptyDir: { medium: 'Memory' } }]);
});

test('all containers get the variables, before their own, which win', async () => {
  const pod = structuredClone(SERVED.variables);
  pod.spec.containers[0].env = [{ name: 'LEVEL', value: 'debug' }];
  const { code, stdout, stderr } = await inject(policy, pod);
  assert.equal(code, 0);
  assert.match(stderr, /^warning: .*the container app sets LEVEL in its own env.*\n$/);
  const { initContainers, containers } = parse(stdout).spec;
  assert.deepEqual(names(initContainers), ['kubernetes-vault', 'migrate']);
  assert.deepEqual(names(initContainers[1].env), ['DB_PASSWORD', 'LEVEL']);
  assert.deepEqual(names(containers[0].env), ['DB_PASSWORD', 'LEVEL']);
  assert.deepEqual(envOf(containers[0]), { LEVEL: 'debug' });
});

test('containers that vault-containers leaves out get neither variables nor files', async () => {
  const [a, b, c] = (await injected(policy, SERVED.chosen)).spec.containers;
  assert.deepEqual(a, SERVED.chosen.spec.containers[0]);
  assert.deepEqual(names([...b.env, ...c.env]), ['DB_PASSWORD', 'DB_PASSWORD']);
});

test('a sidecar with secrets gets a file for vault-refresh-at, whether or not the pod has it yet', async () => {
  for (const [pod, hasFile] of [
    [SERVED.files, true],
    [SERVED.refreshed, true],
    [SERVED.agent, true],
    [SERVED.agentRefreshed, true],
    [ourPod({}, withApp({ env: [{ name: 'A', valueFrom: { secretKeyRef: FROM_VAULT } }] })), true],
    [SERVED.once, false],
    [SERVED.agentOnce, false],
    [SERVED.renewedToken, false],
  ] as const) {
    const by = policyWith({ roleIds, fromVault: 'secret/apps/{namespace}' });
    const { volumes } = (await injected(by, pod)).spec;
    assert.equal(JSON.stringify(volumes).includes('vault-refresh-at'), hasFile);
  }
});

test('vault-refresh-at causes no warning, even on a pod that asks for nothing', async () => {
  const unrelated = podAskingFor({ 'refresh-at': 'now' });
  for (const pod of [SERVED.refreshed, SERVED.agentRefreshed, unrelated])
    assert.equal((await inject(policy, pod, { agentAnnotations: true })).stderr, '');
});

test('a sidecar learns injection.minRefresh, unless that is its default', async () => {
  for (const [minRefresh, expected] of [
    ['30s', undefined],
    ['2m', '2m'],
    ['0s', '1s'],
  ] as const) {
    for (const pod of [SERVED.files, SERVED.agent]) {
      const init = await initOf(pod, policyWith({ roleIds, minRefresh }));
      assert.equal(envOf(init).SECRETS_MIN_REFRESH, expected);
    }
  }
});

test('secrets get a sidecar, unless the pod or the settings say otherwise', async () => {
  const never = policyWith({ roleIds, renew: false });
  for (const [pod, by, isSidecar] of [
    [SERVED.files, policy, true],
    [SERVED.once, policy, false],
    [SERVED.variables, never, false],
    [SERVED.renewedToken, never, true],
    [SERVED.restart, never, true],
    [SERVED.agent, never, true],
    [SERVED.agentOnce, policy, false],
  ] as const) {
    const init = await initOf(pod, by);
    const signs = [init.restartPolicy, envOf(init).KEEP_RENEWING, init.startupProbe];
    assert.deepEqual(signs.map(Boolean), [isSidecar, isSidecar, isSidecar]);
  }
});

test('a pod can name its role_id and port, and can run as root', async () => {
  assert.equal(envOf(await initOf(SERVED.ownRoleId)).VAULT_ROLE_ID, 'id-$$(HOME)');
  const moved = await initOf(SERVED.renewedToken);
  assert.deepEqual(
    [envOf(moved).LISTEN_PORT, moved.ports[0].containerPort, moved.startupProbe.httpGet.port],
    ['50123', 50_123, 50_123],
  );
  assert.equal((await initOf(SERVED.root)).securityContext.runAsUser, 65_532);
});

test('a sidecar knows the times of its probes, and an ordinary init container has no probe', async () => {
  const env = 'A = secret/a#b';
  for (const [pod, periodSeconds, failureThreshold] of [
    [ourPod({ env }), 60, 3],
    [agentPod(), 60, 3],
    [ourPod(RESTART), 10, 5],
  ] as const) {
    const sidecar = await initOf(pod);
    assert.deepEqual(sidecar.livenessProbe, {
      httpGet: { path: '/expiry?liveness', port: 50_000, scheme: 'HTTPS' },
      timeoutSeconds: 20,
      periodSeconds,
      failureThreshold,
      terminationGracePeriodSeconds: 1,
    });
    assert.equal(envOf(sidecar).LIVENESS_PERIOD, `${periodSeconds}s`);
    assert.deepEqual(
      [sidecar.startupProbe.terminationGracePeriodSeconds, envOf(sidecar).STARTUP_GRACE_PERIOD],
      [1, '1s'],
    );
  }
  const init = await initOf(ourPod({ env, renew: 'false' }));
  assert.deepEqual([init.livenessProbe, envOf(init).LIVENESS_PERIOD], [undefined, undefined]);
});

test('vault-on-change sends liveness probes through the sidecar, with failures that span 15 s', async () => {
  const { initContainers, containers } = (await injected(policy, SERVED.restart)).spec;
  assert.equal(
    envOf(initContainers[0]).RESTART_CONTAINERS,
    'proxy 4\napp 3 HTTPS 8443 /health?deep\ncache 9 TCP 6379',
  );
  assert.equal(initContainers[1].livenessProbe, undefined);
  assert.deepEqual(names(containers[0].livenessProbe.httpGet.httpHeaders), ['Host']);
  assert.deepEqual(containers[1].livenessProbe, {
    httpGet: { path: '/livez/cache', port: 50_000, scheme: 'HTTPS', httpHeaders: [] },
    periodSeconds: 2,
    timeoutSeconds: 10,
    failureThreshold: 9,
  });
});

test("the sidecar learns each probe's times and headers, and has ten seconds, or one more than the app", async () => {
  const { initContainers, containers } = (await injected(policy, SERVED.restart)).spec;
  assert.equal(
    envOf(initContainers[0]).RESTART_PROBES,
    'proxy 5 3 60\napp 10 4 7\napp Host: shop.test\ncache 2 1 60',
  );
  assert.ok(names(initContainers[0].env).includes('POD_IP'));
  assert.equal(containers[0].livenessProbe.timeoutSeconds, 10);
  const slowApp = { ...APP, livenessProbe: { tcpSocket: { port: 80 }, timeoutSeconds: 30 } };
  const { spec } = await injected(policy, ourPod(RESTART, { containers: [slowApp] }));
  assert.equal(spec.containers[0].livenessProbe.timeoutSeconds, 31);
});

test('the sidecar learns how long the probes give the slowest app to start', async () => {
  const tcpSocket = { port: 80 };
  const startup = { tcpSocket, initialDelaySeconds: 5, periodSeconds: 3, failureThreshold: 60 };
  for (const [probes, seconds] of [
    [{ readinessProbe: { tcpSocket } }, undefined],
    [{ startupProbe: { tcpSocket } }, '30'],
    [{ startupProbe: startup, readinessProbe: { tcpSocket, initialDelaySeconds: 9 } }, '185'],
    [{ readinessProbe: { tcpSocket, initialDelaySeconds: 45 } }, '45'],
    [{ livenessProbe: { tcpSocket, initialDelaySeconds: 20 } }, '20'],
  ] as const) {
    const containers = [APP, { ...APP, name: 'slow', ...probes }];
    const sidecar = await initOf(ourPod(RESTART, { containers }));
    assert.equal(envOf(sidecar).APP_START_SECONDS, seconds);
  }
});

test('the sidecar learns whether its pod runs to completion', async () => {
  for (const restartPolicy of ['Always', 'OnFailure', 'Never']) {
    const container = await initOf(ourPod({ env: 'A = secret/a#b' }, { restartPolicy }));
    assert.equal(
      envOf(container).RUNS_TO_COMPLETION,
      restartPolicy === 'Always' ? undefined : 'true',
    );
  }
});

test('the sidecar learns of vault-on-expiry: ignore, and another value stops no pod', async () => {
  assert.equal(envOf(await initOf(SERVED.acceptsExpiry)).ON_EXPIRY, 'ignore');
  const { stdout, stderr } = await inject(
    policy,
    ourPod({ env: 'A = database/creds/a#username', 'on-expiry': 'Ignored' }),
  );
  assert.match(stderr, /vault-on-expiry has no effect unless it is "ignore"/);
  const [container] = parse(stdout).spec.initContainers;
  assert.equal(envOf(container).ON_EXPIRY, undefined);
  assert.equal(envOf(container).INJECTION_PROBLEMS, undefined);
});

test('a sidecar keeps its state in memory, of which each app mounts only the gate', async () => {
  const name = 'kubernetes-vault-state';
  for (const pod of [SERVED.variables, SERVED.renewedToken, SERVED.agent]) {
    const { initContainers, containers, volumes } = (await injected(policy, pod)).spec;
    const [sidecar, ...apps] = [...initContainers, ...containers];
    assert.deepEqual(volumes.at(-1), { name, emptyDir: { medium: 'Memory' } });
    assert.deepEqual(sidecar.volumeMounts.at(-1), { name, mountPath: envOf(sidecar).STATE_PATH });
    for (const { volumeMounts } of apps)
      assert.deepEqual(
        volumeMounts.filter((one: KubeObject) => one.name === name),
        [GATE_MOUNT],
      );
  }
  assert.doesNotMatch(JSON.stringify(await injected(policy, SERVED.once)), /state/i);
});

test('a line can name several variables', async () => {
  const [app] = (await injected(policy, SERVED.several)).spec.containers;
  assert.deepEqual(names(app.env), ['HOST', 'USER', 'PASSWORD', 'A', 'B']);
});

test('a pod can choose its folder, its templates, and how often they are read', async () => {
  const { initContainers, containers, volumes } = (await injected(policy, SERVED.elsewhere)).spec;
  const { TEMPLATES_PATH, SECRETS_REFRESH, KEEP_RENEWING } = envOf(initContainers[0]);
  assert.deepEqual([SECRETS_REFRESH, KEEP_RENEWING], ['1m30s', 'true']);
  const { name } = initContainers[0].volumeMounts.find(
    (one: KubeObject) => one.mountPath === TEMPLATES_PATH,
  );
  assert.partialDeepStrictEqual(volumes, [
    { name, configMap: { name: 'shop-templates', optional: true } },
  ]);
  assert.deepEqual(containers[0].volumeMounts, [
    { name: 'kubernetes-vault', mountPath: '/etc/shop', readOnly: true, subPath: '..files' },
    GATE_MOUNT,
  ]);
  const hasty = parse((await inject(policy, ourPod({ env: 'A = a/b#c', refresh: '29s' }))).stdout);
  assert.equal(envOf(hasty.spec.initContainers[0]).SECRETS_REFRESH, '30s');
});

test('the folder is writable only if another volume needs a mount point in it', async () => {
  const volumeMounts = [{ name: 'own', mountPath: '/etc/shop/conf' }];
  const isReadOnly = async (folder: string) => {
    const { spec } = await injected(policy, ourPod({ folder }, withApp({ volumeMounts })));
    return spec.containers[0].volumeMounts[1].readOnly;
  };
  for (const folder of ['/run/secrets', '/var/run/secrets/', '/etc/shop'])
    assert.equal(await isReadOnly(folder), false);
  for (const folder of ['/run/secrets/shop', '/etc/sho', '/etc/shop/conf/a'])
    assert.equal(await isReadOnly(folder), true);
});

test('a pod that declares our volume keeps it as it is, also in a second run', async () => {
  const once = await injected(policy, SERVED.oneFile);
  const ours = once.spec.volumes.filter(({ name }: KubeObject) => name === 'kubernetes-vault');
  assert.deepEqual(ours, SERVED.oneFile.spec.volumes);
  assert.deepEqual(await injected(policy, once), once);
});

test('a second run follows a folder that has changed', async () => {
  const once = await injected(policy, SERVED.elsewhere);
  once.metadata.annotations['pod.boostport.com/vault-folder'] = '/etc/other';
  const [{ volumeMounts }] = (await injected(policy, once)).spec.containers;
  assert.deepEqual(
    volumeMounts.map((one: KubeObject) => one.mountPath),
    ['/etc/other', GATE_MOUNT.mountPath],
  );
});

test('with restartPolicy Never, an ordinary init container comes before the sidecar, and shares its state', async () => {
  const { metadata, spec } = await injected(policy, SERVED.job);
  const [
    first,
    { name, env, restartPolicy, startupProbe, readinessProbe, livenessProbe, ...same },
  ] = spec.initContainers;
  assert.deepEqual([name, restartPolicy], ['kubernetes-vault-sidecar', 'Always']);
  assert.ok(startupProbe && readinessProbe && livenessProbe && envOf(first).STATE_PATH);
  assert.deepEqual(first, {
    ...same,
    name: metadata.annotations['pod.boostport.com/vault-init-container'],
    env: env.filter((one: KubeObject) => one.name !== 'KEEP_RENEWING'),
    ports: [],
  });
});

test('every kind of workload gets the same pod, and a second run changes nothing', async () => {
  const templateOf = (object: KubeObject) => (object.spec.jobTemplate ?? object).spec.template;
  for (const kind of ['Deployment', 'StatefulSet', 'DaemonSet', 'Job', 'CronJob']) {
    const object = workload(kind, SERVED.variables);
    const once = await injected(policy, object);
    const pod = await injected(policy, { ...SERVED.variables, spec: templateOf(object).spec });
    assert.deepEqual(templateOf(once).spec, pod.spec);
    assert.deepEqual(await injected(policy, once), once);
  }
});

test('pods that ask for nothing, or have their init container, stay as they are', async () => {
  for (const pod of Object.values(UNTOUCHED)) assert.deepEqual(await injected(policy, pod), pod);
});

test('each mistake is named', async () => {
  const misplaced = { ...workload('Deployment', UNTOUCHED.plain), metadata: SERVED.token.metadata };
  for (const [object, warning] of [
    ...MISTAKES,
    [misplaced, 'move them to its pod template'] as const,
  ]) {
    const { stderr } = await inject(policy, object);
    assert.ok(stderr.includes(warning), `${warning}\n${stderr}`);
  }
});

test('annotations beside the pod template are named, those of the injector only where we serve them', async () => {
  const cronJob = workload('CronJob', UNTOUCHED.plain);
  cronJob.spec.jobTemplate.metadata = SERVED.token.metadata;
  assert.match((await inject(policy, cronJob)).stderr, /CronJob's jobTemplate: move them/);
  const half = { ...workload('Job', SERVED.token), metadata: SERVED.files.metadata };
  assert.match((await inject(policy, half)).stderr, /Job itself: move them/);
  const agent = { ...workload('Job', UNTOUCHED.plain), metadata: SERVED.agent.metadata };
  assert.match((await inject(policy, agent, { agentAnnotations: true })).stderr, /itself: move/);
  assert.equal((await inject(policy, agent)).stderr, '');
});

test('the init container refuses the folded lines that the policy warns of, and both accept similar lines', async () => {
  for (const line of FOLDED)
    assert.match(parseSecrets(line, '{{').problems[0]?.problem ?? '', /several lines/);
  for (const env of [
    'DSN = {{ with secret "a/b" }}user={{ .Data.user }} sslrootcert=/etc/ssl/ca.crt{{ end }}',
    'DSN = {{ with secret "a/b" }}user = {{ .Data.user }} password = {{ .Data.password }}{{ end }}',
    'URL = {{ with $db := secret "a/b" }}https://{{ $db.Data.host }}/?next=a/b#c{{ end }}',
    'KEY = pki/issue/web#private_key common_name=web ou="a = b"',
  ]) {
    assert.deepEqual(parseSecrets(env, '{{').problems, []);
    await injected(policy, ourPod({ env, 'on-expiry': 'ignore' }));
  }
});

test('a pod of the injector gets its folder and owner, and the status that keeps the injector away', async () => {
  const { metadata, spec } = await injected(policy, SERVED.agent);
  assert.equal(metadata.annotations['vault.hashicorp.com/agent-inject-status'], 'injected');
  assert.equal(metadata.annotations['pod.boostport.com/vault-approle'], 'web');
  for (const { volumeMounts } of [spec.initContainers[1], spec.containers[0]]) {
    assert.deepEqual(volumeMounts, [
      { name: 'kubernetes-vault', mountPath: '/etc/shop', readOnly: false },
      GATE_MOUNT,
    ]);
  }
  assert.partialDeepStrictEqual(spec.initContainers[0].securityContext, {
    runAsUser: 100,
    runAsGroup: 1000,
  });
  assert.partialDeepStrictEqual((await initOf(SERVED.agentOnce)).securityContext, {
    runAsUser: 1234,
    runAsGroup: 7,
  });
});

test('a pod stays with the injector without the label, or if it uses what is not supported', async () => {
  assert.deepEqual(parse((await inject(policy, SERVED.agent)).stdout), SERVED.agent);
  for (const [pod, reason] of LEFT_TO_THE_INJECTOR) {
    const { stdout, stderr } = await inject(policy, pod, { agentAnnotations: true });
    assert.ok(stderr.includes(reason), `${reason}\n${stderr}`);
    assert.deepEqual(parse(stdout), pod);
  }
});

test("the injector's annotations can ask for root, and ours cannot", async () => {
  const root = { securityContext: { runAsUser: 0 } };
  const agent = await initOf(agentPod({ 'agent-run-as-user': '0' }));
  assert.partialDeepStrictEqual(agent.securityContext, { runAsUser: 0, runAsNonRoot: false });
  const both = ourPod({}, root);
  both.metadata.annotations['vault.hashicorp.com/agent-run-as-user'] = '0';
  assert.partialDeepStrictEqual((await initOf(both)).securityContext, {
    runAsUser: 65_532,
    runAsNonRoot: true,
  });
});

test('exactly one policy changes a pod, and neither changes it again', async () => {
  const { native, agent } = policiesIn(policy.items);
  const changing = (pod: KubeObject) =>
    [...native, ...agent].filter(
      (one) =>
        evaluatePolicy<'native'>(one, {
          title: '',
          namespace: 'shop',
          object: pod,
          pod,
          hasAgentLabel: true,
        }).patch.length > 0,
    );
  const both = ourPod();
  Object.assign(both.metadata.annotations, agentPod().metadata.annotations);
  assert.deepEqual(changing(both), native);
  for (const pod of [...Object.values(SERVED), both]) {
    assert.equal(changing(pod).length, 1);
    assert.deepEqual(changing(await injected(policy, pod)), []);
  }
});

test("without the injector's policy, `inject` refuses to serve or report on its apps", async () => {
  const [own, , warnings] = policyWith({ roleIds, agentAnnotations: false }).items;
  const off = { kind: 'List', items: [own, warnings] };
  assert.equal((await inject(off, SERVED.token)).code, 0);
  for (const options of [{ agentAnnotations: true }, { report: true }]) {
    const { code, stdout, stderr } = await inject(off, SERVED.agent, options);
    assert.deepEqual([code, stdout], [2, '']);
    assert.match(stderr, /is disabled: set injection.agentAnnotations=true/);
  }
});

test('without the policy that warns, `inject` says so, and still refuses a pod that cannot start', async () => {
  const [own] = policy.items;
  const served = await inject(own, SERVED.token);
  assert.deepEqual(parse(served.stdout), await injected(policy, SERVED.token));
  assert.match(served.stderr, /^warning: the ValidatingAdmissionPolicy .* was not found/);
  const refused = await inject(own, ourPod({ approle: 'wbe' }));
  assert.deepEqual([refused.code, refused.stdout], [2, '']);
  assert.match(refused.stderr, /"wbe" has no role_id/);
});

test('the policy knows those template functions of the init container that Vault Agent has', () => {
  const [agent] = policiesIn(policy.items).agent;
  const words = evaluate(agent?.variables['templateWords'] ?? '', {}) as string[];
  const keywords = 'if else with range end break continue nil true false'.split(' ');
  assert.deepEqual(
    new Set(words),
    new Set([...keywords, ...SPECIAL_FUNCTIONS, ...functions.keys()]).difference(
      new Set(Object.keys(OWN_FUNCTIONS)),
    ),
  );
});

test('a sidecar avoids the ports that the app declares, and tells the controllers which one it has', async () => {
  const portsOf = ({ metadata, spec }: KubeObject) => {
    const [init] = spec.initContainers;
    const annotation = metadata.annotations['pod.boostport.com/vault-init-port'];
    return [annotation, envOf(init)['LISTEN_PORT'], init.ports[0].containerPort];
  };
  const once = await injected(policy, SERVED.jenkins);
  assert.deepEqual(portsOf(once), ['61001', '61001', 61_001]);
  assert.deepEqual(await injected(policy, once), once);
  const withoutSidecar = await injected(policy, ourPod({}, SERVED.jenkins.spec));
  assert.deepEqual(portsOf(withoutSidecar), [undefined, undefined, 50_000]);
  const chosen = await injected(policy, ourPod({ 'init-port': '4000' }));
  assert.deepEqual(portsOf(await injected(policy, chosen)), ['4000', '4000', 4_000]);
});

test('only a pod with a namespace role and an address of its own connects to the controllers', async () => {
  const namespaceRoles = { ...LOGINS.namespaceRoles, controllers: 'kv.home.svc:28200' };
  const by = policyWith({ ...LOGINS, roleIds, namespaceRoles, mesh: 'istio' });
  const reverseOf = async (pod: object) => {
    const { metadata, spec } = await injected(by, pod);
    const excluded = metadata.annotations['traffic.sidecar.istio.io/excludeOutboundPorts'];
    return [envOf(spec.initContainers[0])['CONTROLLERS_ADDRESS'], excluded];
  };
  const { namespace, role } = SERVED_WITH_LOGINS;
  assert.deepEqual(await reverseOf(namespace), ['kv.home.svc:28200', '8200,28200']);
  const onHost = ourPod({ approle: 'shop' }, { hostNetwork: true });
  for (const pod of [onHost, role, SERVED.token]) {
    assert.deepEqual(await reverseOf(pod), [undefined, '8200']);
  }
});

test('our container waits for a missing secret, except in a Job', async () => {
  const env = 'A = secret/a#b';
  for (const [pod, waits] of [
    [ourPod({ env }), 'true'],
    [ourPod({ env, renew: 'false' }), 'true'],
    [ourPod({ env, 'on-change': 'rollout' }), 'true'],
    [ourPod({ env }, { restartPolicy: 'OnFailure' }), undefined],
    [ourPod({ env }, { restartPolicy: 'Never' }), undefined],
  ] as const) {
    const { spec } = await injected(
      policy,
      workload(pod.spec.restartPolicy ? 'Job' : 'Deployment', pod),
    );
    const { WAIT_FOR_SECRETS, LOG_LEVEL, TIMEOUT } = envOf(spec.template.spec.initContainers[0]);
    assert.deepEqual([WAIT_FOR_SECRETS, LOG_LEVEL, TIMEOUT], [waits, 'info', undefined]);
  }
});
