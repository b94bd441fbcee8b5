/**
 * The limit for the total size of a pod's secrets, which follows from the container's memory limit. The test
 * test/integration/long/sizing/large-secrets.test.ts shows that secrets up to this limit fit.
 */
import { OversizeError } from '../../../shared/base/http-request.ts';
import { diagnose } from '../../../shared/wire/diagnosis.ts';
import { InitError } from '../../../shared/wire/termination.ts';
import type { PodSecretsDeps } from '../../context/pod-secrets.ts';
import type { SecretAnswer } from '../read/answer.ts';
import { isGenerated } from '../read/lifetime.ts';
import { TemplateError } from '../template/template.ts';
import { fieldsByContent } from './field-references.ts';
import type { Output } from './outputs.ts';

const MIB = 2 ** 20;
/** A file in a memory volume takes whole pages. */
const PAGE_BYTES = 4_096;

/** A container that saves its state also has the state, a second copy of the files, and the values that replace both. */
export function sizeLimitFor(memoryBytes: number, savesState: boolean): number {
  const bytes = savesState ? (memoryBytes - 32 * MIB) / 3 : memoryBytes - 20 * MIB;
  // With a low memory limit, those reserves would refuse secrets that fit.
  return Math.max(memoryBytes / 4, bytes);
}

export class OverSizeLimitError extends InitError {
  constructor() {
    super('secret-unusable', diagnose({ kind: 'secrets-too-large' }));
  }
}

/** Whether a single secret, file or variable is too large, or a template does too much work. */
export function isOverLimit({ cause, diagnosis }: InitError): boolean {
  if (cause instanceof TemplateError) return cause.isOverLimit;
  return cause instanceof OversizeError || diagnosis.mistakes?.[0]?.kind === 'value-too-large';
}

/** Refuses an answer or an output that grows the total beyond the limit. Whatever doesn't grow it is always accepted. */
export class SizeLimit {
  readonly #deps: PodSecretsDeps;
  readonly #answers: ReadonlyMap<string, SecretAnswer | undefined>;
  readonly #answerSizes = new WeakMap<SecretAnswer, number>();
  readonly #outputSizes: Map<string, number>;

  /**
   * @param answers the reader's latest answers
   * @param outputs the files and variables that the pod already has
   */
  constructor(
    deps: PodSecretsDeps,
    answers: ReadonlyMap<string, SecretAnswer | undefined>,
    outputs: readonly Output[],
  ) {
    this.#deps = deps;
    this.#answers = answers;
    this.#outputSizes = new Map(outputs.map((output) => [keyOf(output), sizeOfOutput(output)]));
  }

  /** @throws OverSizeLimitError */
  admitAnswer(answer: SecretAnswer, previous: SecretAnswer | undefined): void {
    // Vault has already created this credential, and each retry would leave another one behind.
    if (isGenerated(answer)) return;
    this.#requireRoom(this.#sizeOf(answer) - this.#sizeOf(previous));
  }

  /** @throws OverSizeLimitError */
  admitOutput(output: Output): void {
    this.#deps.limitGarbage();
    const size = sizeOfOutput(output);
    this.#requireRoom(size - (this.#outputSizes.get(keyOf(output)) ?? 0));
    this.#outputSizes.set(keyOf(output), size);
  }

  #requireRoom(growth: number): void {
    if (growth <= 0) return;
    const { memoryLimit, settings } = this.#deps;
    const ofAnswers = [...this.#answers.values()].map((answer) => this.#sizeOf(answer));
    const total = sum([...ofAnswers, ...this.#outputSizes.values(), growth]);
    // The memory limit is read each time, because a running container can be resized.
    if (total > sizeLimitFor(memoryLimit(), !!settings.statePath)) throw new OverSizeLimitError();
  }

  /** An answer counts twice, to leave room for the copies that are made while it is received and parsed. */
  #sizeOf(answer: SecretAnswer | undefined): number {
    if (answer === undefined) return 0;
    const known = this.#answerSizes.get(answer);
    if (known !== undefined) return known;
    this.#deps.limitGarbage();
    const size = 2 * Buffer.byteLength(JSON.stringify(answer.json));
    this.#answerSizes.set(answer, size);
    return size;
  }
}

/** Each file is in the volume. It is also in the process's memory, unless it shares its text with an answer. */
function sizeOfOutput(output: Output): number {
  const shared = fieldsByContent(output);
  return sum(
    output.files.map(({ content }) => {
      const bytes = Buffer.byteLength(content);
      if (output.isVariable) return 2 * bytes;
      return Math.ceil(bytes / PAGE_BYTES) * PAGE_BYTES + (shared.has(content) ? 0 : bytes);
    }),
  );
}

function keyOf({ name, isVariable }: Output): string {
  return `${isVariable} ${name}`;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
