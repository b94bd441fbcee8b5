/** Does the kubelet's part for `$(NAME)` in a container's variables and mounts. */
import { ExpansionLimit } from '../../shared/base/expansion-limit.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import { InputError } from '../common/manifests/input-error.ts';

/** One limit covers all of its texts, because each variable can double the one before. */
export class Expander {
  readonly #variables: ReadonlyMap<string, string>;
  readonly #limit = new ExpansionLimit();

  /** @param variables the caller adds each variable as soon as it has its value */
  constructor(variables: ReadonlyMap<string, string>) {
    this.#variables = variables;
  }

  /**
   * As in Kubernetes, `$$` is a dollar sign, and a reference to an unknown variable stays as it is.
   * @throws InputError
   */
  expand(text: string, onUnknown?: (name: string) => void): string {
    // After the last `)`, each `$(` would search the rest of the text in vain.
    const end = text.lastIndexOf(')') + 1;
    const head = text.slice(0, end).replace(/\$\$|\$\(([^)]*)\)/g, (whole, name?: string) => {
      if (name === undefined) return '$';
      const value = this.#variables.get(name);
      if (value === undefined) onUnknown?.(name);
      if (this.#limit.allows(value?.length ?? 0)) return value ?? whole;
      throw new InputError(
        `$(${sanitize(name)}) and the references before it insert more than ${this.#limit.text} into the container's variables: use fewer references`,
      );
    });
    return head + text.slice(end).replaceAll('$$', '$');
  }
}
