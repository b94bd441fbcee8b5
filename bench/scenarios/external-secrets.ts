import { compared, MACHINE_CPU, OURS, SPEED } from '../operator/figures.ts';
import { installWriterInEachNamespace } from '../operator/ours.ts';
import { measuringMethod, type Size, sideBySide } from '../operator/side-by-side.ts';
import { installStoreInEachNamespace, THEIR_VERSION, TUNING } from '../operator/theirs.ts';
import type { Figure } from '../report/figure.ts';
import type { Scenario } from './scenario.ts';

/** A writer in each namespace, which is the default, beside a SecretStore in each. */
export function externalSecrets(size: Size): Scenario {
  const count = size.namespaces * size.secretsEach;
  const shares = ({ id, label, unit }: Figure): Figure[] => [
    { id: `controllers-${id}`, label: `${label} of our controllers`, unit, program: OURS },
    {
      id: `writer-${id}`,
      label: `${label} of each of the ${size.namespaces} writers`,
      unit,
      program: OURS,
      derive: (read) => read(`writers-${id}`) / size.namespaces,
    },
  ];
  return {
    name: 'external-secrets',
    title: `${count.toLocaleString('en')} real Secrets, compared with External Secrets`,
    method: methodOf(size),
    figures: [
      ...SPEED,
      ...compared({ id: 'cpu', label: 'CPU in all', unit: 'ms/s' }),
      ...compared({ id: 'memory', label: 'Memory in all', unit: 'MB' }),
      ...shares({ id: 'cpu', label: 'CPU', unit: 'ms/s' }),
      ...shares({ id: 'memory', label: 'Memory', unit: 'MB' }),
      ...MACHINE_CPU,
    ],
    ...sideBySide(size, {
      ours: installWriterInEachNamespace,
      theirs: installStoreInEachNamespace,
    }),
  };
}

function methodOf(size: Size): string {
  const { namespaces, secretsEach, intervalSeconds } = size;
  return (
    `Each of ${namespaces} namespaces has ${secretsEach} secrets of 1 kB, and has read access only to those. Both tools copy all of them ` +
    `into real Secrets, side by side, with an interval of ${intervalSeconds} s. They run as plain processes on the same ` +
    'kube-apiserver and OpenBao, which has TLS and an audit log.\n\n' +
    '- **kubernetes-vault** is installed with `setup` and its charts: three controllers, and a writer in each namespace. ' +
    'Both containers of each writer count, and they get the kubelet’s probes. A writer waits for 80 to 100% of the interval, ' +
    'so it reads about a tenth more often, and copies that much sooner.\n' +
    `- **The External Secrets Operator** ${THEIR_VERSION} has a SecretStore in each namespace, which authenticates with a service account. ` +
    `It is tuned with \`${TUNING.join(' ')}\`, because by default it refreshes one secret at a time and authenticates for each. ` +
    'It still looks up its token before each read. It is built with only the provider for Vault. Its one controller counts, and its ' +
    'webhook and certificate controller don’t run. Later versions may differ.\n\n' +
    measuringMethod(size)
  );
}
