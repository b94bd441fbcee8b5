/** The inputs that a release accepts, and for which today's exit code is another on purpose. */

export type Subject =
  | 'inject'
  | 'inject --report'
  | 'check'
  | 'convert'
  | 'setup'
  | 'configuration'
  | 'kubernetes-vault'
  | 'vault-secrets';

interface DeliberateDifference {
  /** The commands or charts. With the usual seed, the difference must occur in the first one. */
  readonly subjects: readonly Subject[];
  /** These match the two lines with which the comparison reports a difference. */
  readonly input: RegExp;
  readonly outcome: RegExp;
  /** There are no other reasons. In particular, stricter validation is none. */
  readonly reason: 'the input could never have worked' | 'a wrong result was corrected';
  readonly because: string;
}

export const DELIBERATE: readonly DeliberateDifference[] = [
  {
    subjects: ['inject'],
    input: /[cC]ontainers\[\] = null$|\.(env|livenessProbe|httpGet) = [[{]/,
    outcome: /because inject adds to it/,
    reason: 'the input could never have worked',
    because:
      'The API server refuses a container without a name, and a list in place of a mapping or the reverse.',
  },
  {
    subjects: ['inject'],
    input: /^restart: .*\.livenessProbe\.httpGet = "\$/,
    outcome: /because inject adds to it/,
    reason: 'a wrong result was corrected',
    because: 'rc.1 overwrote the placeholder with our probe, so the app lost its own.',
  },
  {
    subjects: ['check'],
    input: /\.(secretKeyRef|secret\.items)\b(?!.*\$\{)/,
    outcome: /^0, and now 1: .* a reference to a Secret has the (key|path) ""/,
    reason: 'the input could never have worked',
    because: 'The init container refuses a reference without a key or a path.',
  },
  {
    subjects: ['check'],
    input: /\.(containers|volumeMounts|volumes)(\[\](\.name)?)? = /,
    outcome: /^0, and now 1: from-vault\.db: reaches no pod/,
    reason: 'a wrong result was corrected',
    because: 'For a virtual Secret that no container mounts, rc.1 said that the chart names none.',
  },
  {
    subjects: ['check'],
    input: /^networkPolicy: [^$]*$/,
    outcome: /^0, and now 1: from-vault\.db: blocked by a NetworkPolicy/,
    reason: 'a wrong result was corrected',
    because:
      'rc.1 called a pod served although its NetworkPolicy keeps it from getting its secrets.',
  },
  {
    subjects: ['kubernetes-vault', 'vault-secrets'],
    input:
      /^((injection\.)?resources\.\S+|imagePullSecrets\[\]\.name|extraEnv\[\]\.value) = ([[{]|true$|1$)/,
    outcome: /got \w+, want|is more than the limit/,
    reason: 'the input could never have worked',
    because: 'The API server refuses a pod that has this type there, or a request above its limit.',
  },
  {
    subjects: ['vault-secrets'],
    input: /^guard = null$/,
    outcome: /missing property 'guard'/,
    reason: 'a wrong result was corrected',
    because: 'In rc.1, an empty line for the guard silently turned that protection off.',
  },
];
