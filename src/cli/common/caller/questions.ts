import { createInterface, type Interface } from 'node:readline';

/** Asks the person who typed the command for confirmation. The end of the input counts as "no". */
export class Questions implements Disposable {
  readonly #input: Interface;
  readonly #answers: AsyncIterator<string>;
  readonly #complain: (text: string) => void;

  constructor(stdin: NodeJS.ReadableStream, complain: (text: string) => void) {
    this.#input = createInterface({ input: stdin });
    this.#answers = this.#input[Symbol.asyncIterator]();
    this.#complain = complain;
  }

  async confirms(question: string): Promise<boolean> {
    this.#complain(`${question} [y/N] `);
    const { value = '', done } = await this.#answers.next();
    if (done) this.#complain('\n');
    return /^y(?:es)?$/i.test(value.trim());
  }

  [Symbol.dispose](): void {
    this.#input.close();
  }
}
