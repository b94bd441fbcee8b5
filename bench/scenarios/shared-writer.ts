import { MACHINE_CPU, OURS, SPEED, THEIRS } from '../operator/figures.ts';
import { installSharedWriter } from '../operator/ours.ts';
import { measuringMethod, type Size, sideBySide } from '../operator/side-by-side.ts';
import { installClusterStore, THEIR_VERSION, TUNING } from '../operator/theirs.ts';
import type { Figure } from '../report/figure.ts';
import type { Scenario } from './scenario.ts';

const UNITS = { memory: 'MB', cpu: 'ms/s' } as const;

const PROCESSES: readonly (readonly [program: string, group: string, name: string])[] = [
  [OURS, 'writer', 'Writer'],
  [OURS, 'idle', 'Idle container of the writer’s pod'],
  [OURS, 'controller-1', 'Controller 1'],
  [OURS, 'controller-2', 'Controller 2'],
  [OURS, 'controller-3', 'Controller 3'],
  [THEIRS, 'their-controller', 'Controller'],
  [THEIRS, 'webhook', 'Webhook'],
  [THEIRS, 'cert-controller', 'Cert-controller'],
];

/** External Secrets can be installed without its webhook and cert-controller, so each target is checked both ways. */
const RATIOS = [
  ['Ratio', 'theirs'],
  ['Ratio to its controller alone', 'their-controller'],
] as const;

/** One writer for all namespaces, beside one ClusterSecretStore. */
export function sharedWriter(size: Size): Scenario {
  return {
    name: 'shared-writer',
    title: `One shared writer for ${size.namespaces} namespaces, compared with External Secrets`,
    method: methodOf(size),
    figures: [
      ...withTarget('Memory without our controllers', 'memory', ['writer', 'idle'], 0.8),
      ...withTarget('Memory in all', 'memory', ['ours'], 1.8),
      ...withTarget('CPU in all', 'cpu', ['ours'], 0.9),
      ...SPEED,
      ...PROCESSES.flatMap(([program, group, name]) => [
        { id: `${group}-memory`, label: `${name}: memory`, unit: UNITS.memory, program },
        { id: `${group}-cpu`, label: `${name}: CPU`, unit: UNITS.cpu, program },
      ]),
      ...MACHINE_CPU,
    ],
    ...sideBySide(size, { ours: installSharedWriter, theirs: installClusterStore }),
  };
}

/** A row that compares the sum of some of our groups with External Secrets. */
function withTarget(
  label: string,
  resource: keyof typeof UNITS,
  groups: readonly string[],
  atMost: number,
): Figure[] {
  const [id, unit] = [`${groups.join('+')}-${resource}`, UNITS[resource]];
  const ours = (read: (id: string) => number) =>
    groups.reduce((sum, group) => sum + read(`${group}-${resource}`), 0);
  return [
    { id, label, unit, program: OURS, derive: ours },
    { id: `theirs-${resource}`, label, unit, program: THEIRS },
    ...RATIOS.map(
      ([program, theirs]): Figure => ({
        id: `${id}/${theirs}`,
        label,
        unit: 'times',
        program,
        target: { kind: 'absolute', atMost },
        derive: (read) => ours(read) / read(`${theirs}-${resource}`),
      }),
    ),
  ];
}

function methodOf(size: Size): string {
  const { namespaces, secretsEach, intervalSeconds } = size;
  return (
    `Each of ${namespaces} namespaces has ${secretsEach} secrets of 1 kB. Both tools copy all of them into real Secrets, side by side, ` +
    `with an interval of ${intervalSeconds} s and one identity in Vault each. They run as plain processes on the same kube-apiserver ` +
    'and OpenBao, which has TLS and an audit log. No workload uses the Secrets, so there are no rollouts.\n\n' +
    '- **kubernetes-vault** is installed with `setup` and its charts: three controllers, and one writer with `shared: true` and a ' +
    'grant that lists each path, as after `convert`. Such a long policy costs Vault more CPU for each read than a grant of the ' +
    'folder. All containers get the kubelet’s probes. The writer waits for 80 to 100% of the interval, so it reads ' +
    'about a tenth more often, and copies that much sooner.\n' +
    `- **The External Secrets Operator** ${THEIR_VERSION} has one ClusterSecretStore with read access to the whole folder, and the ` +
    'three processes of its chart: the controller, the webhook, which validates each ExternalSecret, and the cert-controller. They ' +
    `get no probes, and serve no metrics. The controller is tuned with \`${TUNING.join(' ')}\`, because by default it refreshes one ` +
    'secret at a time and authenticates for each. It is built with only the provider for Vault. Later versions may differ.\n\n' +
    measuringMethod(size)
  );
}
