import { inspect } from 'node:util';

/**
 * A string that must not be printed: it shows as `[secret]` in templates, JSON, logs and
 * inspectors. Call `reveal()` only to send it or to write it to its file.
 */
export class Secret {
  readonly #value: string;

  constructor(value: string) {
    this.#value = value;
  }

  reveal(): string {
    return this.#value;
  }

  toString(): string {
    return '[secret]';
  }

  toJSON(): string {
    return '[secret]';
  }

  [inspect.custom](): string {
    return '[secret]';
  }
}

/** Where the controller's own token comes from. */
export type OwnTokenSettings =
  | { readonly kind: 'token'; readonly token: Secret }
  | { readonly kind: 'file'; readonly path: string }
  | {
      readonly kind: 'kubernetes';
      readonly mount: string;
      readonly role: string;
      /** Undefined: the token of the pod's service account. */
      readonly jwtFile: string | undefined;
    }
  | {
      readonly kind: 'approle';
      readonly mount: string;
      readonly roleId: string;
      readonly secretIdFile: string;
    };
