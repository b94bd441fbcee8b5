/**
 * Limits the text that references such as `$(NAME)` or YAML's aliases insert. A reference is short and can be repeated,
 * so a few lines could otherwise expand to gigabytes.
 */
export class ExpansionLimit {
  readonly #mebibytes: number;
  #inserted = 0;

  /** The default is more than a process's environment or a Kubernetes object can hold. */
  constructor(mebibytes = 16) {
    this.#mebibytes = mebibytes;
  }

  /** Counts an insertion, and says whether the total is still within the limit. */
  allows(length: number): boolean {
    this.#inserted += length;
    return !this.isExceeded;
  }

  get isExceeded(): boolean {
    return this.#inserted > this.#mebibytes * 2 ** 20;
  }

  get text(): string {
    return `${this.#mebibytes} MiB`;
  }
}
