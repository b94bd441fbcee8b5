import type { Logger } from '../base/logger.ts';
import type { Environment } from '../base/user-text.ts';
import type { PodSecretsParts, VaultAccess } from '../init/pod-secrets.ts';
import type { NoticedProblem } from '../init/problems.ts';
import type { SecretAnswer } from './answer.ts';
import { maxLeaseTtlMs, maxTokenTtlMs } from './leases.ts';
import { answersIn, type Output } from './outputs.ts';

/** A value of a variable that was replaced. The containers that ran at that time still hold it. */
export interface ReplacedValue {
  readonly name: string;
  readonly replacedAt: number;
  /** When it stops working; Infinity if that is not known. */
  readonly endsAt: number;
  /** Whether it also ends with its token. */
  readonly isLeased: boolean;
}

/**
 * What a running app holds in its variables, if nothing restarts it after a change. The sidecar does not see the
 * app's restarts, so each problem names the time since which a new container has the new value.
 */
export class AppVariables {
  readonly #parts: PodSecretsParts;
  #former: readonly ReplacedValue[];
  /** When values will stop working, with the answers that they were made from. */
  #foreseen: readonly (NoticedProblem & { readonly answers: readonly SecretAnswer[] })[] = [];

  constructor(parts: PodSecretsParts, former: readonly ReplacedValue[]) {
    this.#parts = parts;
    this.#former = former;
  }

  get former(): readonly ReplacedValue[] {
    return this.#former;
  }

  /** Finds out when the app's first values will stop working, so that its team knows long before. */
  async foresee(access: VaultAccess, outputs: readonly Output[]): Promise<void> {
    const { clock, log } = this.#parts;
    const variables = outputs.filter(
      ({ isVariable, name }) => isVariable && !this.#hasChanged(name),
    );
    const answers = [...new Set(answersIn(variables))];
    const ends = new Map(answers.map((answer) => [answer, answer.endsAt]));
    const leases = answers.filter(({ lifetime }) => lifetime.kind === 'leased');
    if (leases.length > 0 && access.login.uses === 0) {
      const tokenMs = await maxTokenTtlMs(access);
      for (const lease of leases) {
        const leaseMs = (await maxLeaseTtlMs(access, lease)) ?? Infinity;
        ends.set(lease, clock.now() + Math.min(tokenMs, leaseMs));
      }
    }
    this.#foreseen = variables.flatMap((variable) => {
      const answers = answersIn([variable]).filter((answer) => ends.get(answer) !== Infinity);
      const time = Math.min(...answers.map((answer) => ends.get(answer) ?? Infinity));
      return time === Infinity
        ? []
        : { reason: 'variable-expires', name: variable.name, since: clock.now(), time, answers };
    });
    const warning =
      'these variables will stop working while the app runs: add the annotation vault-on-change: restart';
    warnOf(log, this.#foreseen, warning);
  }

  noteReplaced(values: readonly ReplacedValue[]): void {
    const { clock, log } = this.#parts;
    const all = [...this.#former, ...values];
    // Of the values that have ended, and of those that never do, only the latest matters.
    const isSuperseded = (one: ReplacedValue, at: number) =>
      all
        .slice(at + 1)
        .some(
          ({ name, endsAt }) =>
            name === one.name &&
            (endsAt <= clock.now() || (one.endsAt === Infinity && !one.isLeased)),
        );
    this.#former = all.filter((one, at) => !isSuperseded(one, at));
    warnOf(
      log,
      values,
      'these variables have changed, but the running app keeps the old values: restart the pod, or add the annotation vault-on-change: restart',
    );
  }

  /** @param outputs what the volume holds now */
  problems(outputs: readonly Output[]): NoticedProblem[] {
    const now = this.#parts.clock.now();
    const former = this.#former.map(
      ({ name, replacedAt: time, endsAt }): NoticedProblem =>
        endsAt <= now
          ? { reason: 'variable-expired', name, since: Math.max(time, endsAt), time }
          : { reason: 'variable-outdated', name, since: time, time },
    );
    // A value can outlive its answer, like the user's name in a static role.
    const inUse = new Set(answersIn(outputs));
    const foreseen = this.#foreseen.filter(
      ({ name, answers }) => !this.#hasChanged(name) && answers.every((one) => inUse.has(one)),
    );
    return [...former, ...foreseen];
  }

  #hasChanged(name: string): boolean {
    return this.#former.some((one) => one.name === name);
  }
}

/**
 * The kubelet skips an empty value in its file. The admission policy gives each variable of a pod an empty default,
 * unless the variable is optional. A manifest from `inject` cannot have such defaults.
 */
export function emptyVariables(outputs: readonly Output[], environment: Environment): string[] {
  const hasDefault = ({ sources }: Output) =>
    environment['KEEPS_EMPTY_VALUES'] === 'true' && !sources.some(({ optional }) => optional);
  const isEmpty = ({ isVariable, files }: Output) => isVariable && files[0]?.content.length === 0;
  return outputs.filter((one) => isEmpty(one) && !hasDefault(one)).map(({ name }) => name);
}

function warnOf(log: Logger, all: readonly { readonly name: string }[], warning: string): void {
  if (all.length > 0) log.warn({ variables: all.map(({ name }) => name) }, warning);
}
