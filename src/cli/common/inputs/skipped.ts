import { InputError } from '../manifests/input-error.ts';

/** A library chart or a component can't be rendered alone. Like values, it may be for an input that lives elsewhere. */
export class ReusablePartError extends InputError {}

/** A file or directory that was not rendered. */
export interface Skipped {
  readonly path: string;
  /**
   * - `not-a-manifest`: a file of another tool. A repository has many of them.
   * - `not-rendered`: a chart or kustomization that can't be rendered alone, or not safely.
   * - `not-read`: a directory, link or template that may have manifests.
   */
  readonly kind: 'not-a-manifest' | 'not-rendered' | 'not-read';
  /** Continues "PATH was not checked: ", and includes the remedy. It is not sanitized. */
  readonly reason: string;
  /** The files that it consists of, if they are safe to read. */
  readonly files?: readonly string[];
  /** Undefined until its files have been examined, or if they can't be. */
  readonly requestsSecrets?: boolean | undefined;
  /** Whether it fails the check if it requests secrets, as a chart, an overlay or a subdirectory does. */
  readonly isRequired?: boolean;
  /** Whether the program that would render it is not installed. */
  readonly lacksProgram?: boolean;
}
