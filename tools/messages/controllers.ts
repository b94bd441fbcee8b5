import { reportFitness } from '../../src/controller/election/fitness/reporter.ts';
import { UNFIT_REASONS } from '../../src/shared/wire/unfit.ts';
import { keysOf, type Section, writtenBy } from './section.ts';

const pod = { uid: 'uid', namespace: 'kubernetes-vault', name: 'kubernetes-vault-6c8f7d5b9-4tq8n' };
const successor = 'kubernetes-vault-6c8f7d5b9-m2w6z';

export const CONTROLLERS: readonly Section[] = [
  {
    title: 'A leader steps down',
    messages: keysOf(UNFIT_REASONS).flatMap((reason) =>
      writtenBy(reason, (outputs) =>
        reportFitness(
          { ...outputs, pod, nodeName: 'worker-2' },
          { kind: 'stepped-aside', unfitness: { reason, detail: '' }, successor },
        ),
      ),
    ),
  },
];
