import type { RetryDeps } from '../pod/base/retry.ts';
import type { Environment } from '../shared/base/user-text.ts';

/** What the code that both kinds of writer share needs from its process. */
export interface WriterDeps extends RetryDeps {
  /** What a template's `env` sees. */
  readonly environment: Environment;
  readonly settings: { readonly refreshMs: number };
}
