/** The inputs that the last release accepts, and for which today's exit code is another on purpose. */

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
    subjects: ['kubernetes-vault'],
    input: /^injection\.login\.mount /,
    outcome: /injection\.login\.type: is required/,
    reason: 'a wrong result was corrected',
    because: "Without a type, a JWT mount accepted a pod's token for up to a year.",
  },
  {
    subjects: ['inject'],
    input: /secretKeyRef\.key |secret\.items/,
    outcome: /a reference to a Secret has the (key|path) ""/,
    reason: 'the input could never have worked',
    because: 'The init container got an empty key or path, and refused to start.',
  },
  {
    subjects: ['inject', 'check'],
    input: /^(trailingComment|twoLinesInOne)\b/,
    outcome: /has the line /,
    reason: 'the input could never have worked',
    because: 'No pod could start with such a line.',
  },
  {
    subjects: ['inject', 'check'],
    input: /^escapedForHelm\b/,
    outcome: /still escaped for Helm/,
    reason: 'a wrong result was corrected',
    because: "The app got the template's text instead of its secret.",
  },
];
