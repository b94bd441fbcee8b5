import type { Logger } from '../../../shared/base/logger.ts';
import type { Environment } from '../../../shared/base/user-text.ts';
import { ADD_ON_CHANGE, CHOOSE_ON_EXPIRY } from '../../../shared/wire/problems/reported-by-pods.ts';
import type { LocalProblem } from '../../base/problems.ts';
import type { PodSecretsDeps, VaultAccess } from '../../context/pod-secrets.ts';
import type { SecretAnswer } from '../read/answer.ts';
import { answersIn, type Output } from '../write/outputs.ts';
import { maxLeaseTtlMs, maxTokenTtlMs } from './leases.ts';

/**
 * The old value of a variable that has changed. Containers that were running at the time still have that value. The
 * sidecar saves these fields in its state file.
 */
export interface ReplacedValue {
  readonly name: string;
  readonly replacedAt: number;
  /** When the old value stops working, or Infinity if that is unknown. */
  readonly endsAt: number;
  /** Whether the value comes from a lease, and so also expires with the token that created the lease. */
  readonly isLeased: boolean;
}

/**
 * Tracks the outdated and expiring environment variables of an app that is not restarted when a secret changes. The
 * sidecar cannot see the app's restarts, so a problem with a changed variable includes the time of the change. A
 * container that started after that time has the new value.
 */
export class AppVariables {
  readonly #deps: PodSecretsDeps;
  #replaced: readonly ReplacedValue[];
  /** The predicted expiry of each variable, with the answers from which its value was rendered. */
  #predicted: readonly (LocalProblem & { readonly answers: readonly SecretAnswer[] })[] = [];

  constructor(deps: PodSecretsDeps, replaced: readonly ReplacedValue[]) {
    this.#deps = deps;
    this.#replaced = replaced;
  }

  get replaced(): readonly ReplacedValue[] {
    return this.#replaced;
  }

  /**
   * Predicts when the values that the app started with will stop working, so that its team is warned well in advance.
   */
  async predictExpiry(access: VaultAccess, outputs: readonly Output[]): Promise<void> {
    const { clock, log, environment } = this.#deps;
    // A Job usually ends long before its values do, and can't have `vault-on-change`.
    if (environment['RUNS_TO_COMPLETION'] === 'true') return;
    // The pod has `vault-on-expiry: ignore`. An expiry is still reported when it happens.
    if (environment['ON_EXPIRY'] === 'ignore') return;
    const variables = outputs.filter(
      ({ isVariable, name }) => isVariable && !this.#hasChanged(name),
    );
    const answers = [...new Set(answersIn(variables))];
    const expiryTimes = new Map(answers.map((answer) => [answer, answer.endsAt]));
    const leases = answers.filter(({ lifetime }) => lifetime.kind === 'leased');
    // A token with a limited number of uses must save them for reading secrets.
    const hasUnlimitedUses = access.login.uses === 0;
    if (leases.length > 0 && hasUnlimitedUses) {
      const tokenMs = await maxTokenTtlMs(access);
      for (const lease of leases) {
        const leaseMs = (await maxLeaseTtlMs(access, lease)) ?? Infinity;
        expiryTimes.set(lease, clock.now() + Math.min(tokenMs, leaseMs));
      }
    }
    this.#predicted = variables.flatMap((variable) => {
      const answers = answersIn([variable]).filter(
        (answer) => expiryTimes.get(answer) !== Infinity,
      );
      const expiresAt = Math.min(...answers.map((answer) => expiryTimes.get(answer) ?? Infinity));
      return expiresAt === Infinity
        ? []
        : {
            reason: 'variable-expires',
            name: variable.name,
            reportFrom: clock.now(),
            time: expiresAt,
            answers,
          };
    });
    const warning = `these variables will stop working while the app runs: ${CHOOSE_ON_EXPIRY}`;
    warnAboutVariables(log, this.#predicted, warning);
  }

  recordReplaced(values: readonly ReplacedValue[]): void {
    const { clock, log } = this.#deps;
    const all = [...this.#replaced, ...values];
    // The list would otherwise grow with every change, so drop each old value that a newer entry for the same variable
    // makes redundant. That is so if the newer entry has expired, because its problem also covers the containers that
    // started earlier. It is also so if the old value never expires, because any newer entry says that it is outdated.
    const isSuperseded = (value: ReplacedValue, index: number) => {
      const neverExpires = value.endsAt === Infinity && !value.isLeased;
      const later = all.slice(index + 1).filter(({ name }) => name === value.name);
      return later.some(({ endsAt }) => neverExpires || endsAt <= clock.now());
    };
    this.#replaced = all.filter((value, index) => !isSuperseded(value, index));
    warnAboutVariables(
      log,
      values,
      `these variables have changed, but the running app keeps the old values: replace the pod, or ${ADD_ON_CHANGE}`,
    );
  }

  /** @param outputs the files and variables that are in the volume now */
  problems(outputs: readonly Output[]): LocalProblem[] {
    const now = this.#deps.clock.now();
    const replaced = this.#replaced.map(
      ({ name, replacedAt, endsAt }): LocalProblem =>
        endsAt <= now
          ? {
              reason: 'variable-expired',
              name,
              reportFrom: Math.max(replacedAt, endsAt),
              time: replacedAt,
            }
          : { reason: 'variable-outdated', name, reportFrom: replacedAt, time: replacedAt },
    );
    // Drop a prediction once Vault has returned a newer version of the secret that it was based on. The variable may be
    // unchanged and still valid, like the user name of a static role after its password was rotated.
    const inUse = new Set(answersIn(outputs));
    const predicted = this.#predicted.filter(
      ({ name, answers }) =>
        !this.#hasChanged(name) && answers.every((answer) => inUse.has(answer)),
    );
    return [...replaced, ...predicted];
  }

  #hasChanged(name: string): boolean {
    return this.#replaced.some((value) => value.name === name);
  }
}

/**
 * Lists the variables that the app will not get, because the kubelet skips empty values in the env file.
 *
 * The admission policy avoids that for variables that are not optional. It lists each twice in the app's `env`, first as
 * empty and then as a reference to the file, and tells the sidecar so with KEEPS_EMPTY_VALUES=true. The command
 * `kubernetes-vault inject`, which edits manifests instead, cannot do that: server-side apply refuses duplicate names.
 */
export function emptyVariables(outputs: readonly Output[], environment: Environment): string[] {
  const hasDefault = ({ sources }: Output) =>
    environment['KEEPS_EMPTY_VALUES'] === 'true' && !sources.some(({ optional }) => optional);
  const isEmpty = ({ isVariable, files }: Output) => isVariable && files[0]?.content.length === 0;
  return outputs.filter((output) => isEmpty(output) && !hasDefault(output)).map(({ name }) => name);
}

function warnAboutVariables(
  log: Logger,
  variables: readonly { readonly name: string }[],
  warning: string,
): void {
  if (variables.length > 0) log.warn({ variables: variables.map(({ name }) => name) }, warning);
}
