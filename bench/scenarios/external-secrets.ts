import { measuringMethod, type Size, sideBySide } from '../operator/side-by-side.ts';
import { THEIR_VERSION, TUNING } from '../operator/theirs.ts';
import type { Figure, Target, Unit } from '../report/figure.ts';
import type { Scenario } from './scenario.ts';

const OURS = 'kubernetes-vault';
const THEIRS = 'External Secrets';

/** The cluster's writer, beside a SecretStore in each namespace. With both, Vault keeps the namespaces apart. */
export function externalSecrets(shape: 'wide' | 'deep', size: Size): Scenario {
  return {
    name: `external-secrets-${shape}`,
    title: `${size.namespaces} namespaces with ${size.secretsEach} real Secrets each, compared with External Secrets`,
    method: methodOf(size),
    figures: [
      ...compared('Memory', 'MB', ['writer-memory', 'theirs-memory'], 0.6),
      ...compared('Memory, against its controller alone', 'MB', [
        'writer-memory',
        'their-controller-memory',
      ]),
      ...compared('Memory, with our three controllers', 'MB', ['ours-memory', 'theirs-memory']),
      ...compared('CPU', 'ms/s', ['writer-cpu', 'theirs-cpu']),
      ...compared('CPU, with our three controllers', 'ms/s', ofBoth('cpu')),
      ...compared('Requests to Vault', 'a second', ofBoth('requests'), 0.7),
      ...compared(
        'Time from a write in Vault until the Secret has it, median',
        's',
        ofBoth('median'),
      ),
      ...compared('The same for the slowest Secret', 's', ofBoth('slowest')),
      ...compared('Time until a new object has its Secret, median', 'ms', ofBoth('new-median'), 1),
      ...compared('The same for the slowest object', 'ms', ofBoth('new-slowest')).map((figure) =>
        figure.program === OURS ? { ...figure, target: atMost(1_000) } : figure,
      ),
      ...compared('Time from the start until all Secrets exist', 's', ofBoth('start')),
      ...[OURS, THEIRS].map(
        (program): Figure => ({
          id: 'machine-cpu',
          label: 'CPU of the whole machine, with both tools and the servers',
          unit: 'ms/s',
          program,
        }),
      ),
    ],
    ...sideBySide(size),
  };
}

type Ids = readonly [ours: string, theirs: string];

function ofBoth(figure: string): Ids {
  return [`ours-${figure}`, `theirs-${figure}`];
}

function atMost(limit: number): Target {
  return { kind: 'absolute', atMost: limit };
}

/** A row with both tools' figures and their ratio. */
function compared(label: string, unit: Unit, [ours, theirs]: Ids, maxRatio?: number): Figure[] {
  return [
    { id: ours, label, unit, program: OURS },
    { id: theirs, label, unit, program: THEIRS },
    {
      id: `${ours}/${theirs}`,
      label,
      unit: 'times',
      program: 'Ratio',
      derive: (read) => read(ours) / read(theirs),
      ...(maxRatio !== undefined && { target: atMost(maxRatio) }),
    },
  ];
}

function methodOf(size: Size): string {
  const { namespaces, secretsEach, intervalSeconds } = size;
  return (
    `Each of ${namespaces} namespaces has ${secretsEach} secrets of 1 kB, and has read access only to those. Both tools copy all of them ` +
    `into real Secrets, side by side, with one object for each Secret and an interval of ${intervalSeconds} s. They run as plain ` +
    'processes on the same kube-apiserver and OpenBao, which has TLS and an audit log. No workload uses the Secrets, so there are no rollouts.\n\n' +
    '- **kubernetes-vault** is installed with `setup`, `real-secrets: true` and its chart. Memory and CPU are those of the cluster’s ' +
    'writer, unless a row adds the controllers. The writer gets the kubelet’s probes and the leader’s polls. It waits for 80 to 100% ' +
    'of the interval, so it reads about a tenth more often, and copies that much sooner.\n' +
    `- **The External Secrets Operator** ${THEIR_VERSION} has a SecretStore in each namespace, which authenticates with a service account, ` +
    'and the three processes of its chart: the controller, the webhook and the cert-controller, of which the last two are optional. They ' +
    `get no probes, and serve no metrics. The controller is tuned with \`${TUNING.join(' ')}\`, because by default it refreshes one ` +
    'secret at a time and authenticates for each. It still looks up its token before each read. It is built with only the provider for ' +
    'Vault. Later versions may differ.\n\n' +
    measuringMethod(size)
  );
}
