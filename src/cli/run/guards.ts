/** Says what needs the caller's consent. The manifest may be a stranger's, and the caller may have more rights than the pod. */

import { withoutDataSegment } from '../../pod/secrets/read/denial.ts';
import type { Engine } from '../../pod/secrets/read/engine.ts';
import type { SecretRequest } from '../../pod/secrets/read/request.ts';
import { CODE_LOADING_VARIABLE } from '../../pod/secrets/write/render.ts';
import { withoutFinalSlashes } from '../../shared/base/slashes.ts';
import { isKvRead } from '../common/caller/render.ts';

export interface Consent {
  readonly allowRead?: readonly string[] | undefined;
  readonly allowLease?: readonly string[] | undefined;
  readonly allowWrite?: readonly string[] | undefined;
  readonly allowVariable?: readonly string[] | undefined;
  readonly passToken?: boolean | undefined;
}

export type PathFlag = '--allow-read' | '--allow-lease' | '--allow-write' | '--pass-token';

/**
 * Returns the flag that a request lacks, if any.
 * @param folder the folder of the caller's namespace, whichever one the manifest names
 */
export function missingFlag(
  request: SecretRequest,
  engine: Engine | undefined,
  folder: string,
  { allowRead = [], allowLease = [], allowWrite = [], passToken }: Consent,
): PathFlag | undefined {
  const { path, args } = request;
  const unless = (allowed: readonly string[], flag: PathFlag) =>
    allowed.some((one) => covers(withoutFinalSlashes(one), path, engine)) ? undefined : flag;
  if (isKvRead(request, engine)) return unless([folder, ...allowRead], '--allow-read');
  // These endpoints answer with the token that has called them.
  if (/(^|\/)auth\/token\/(lookup|renew)/.test(path) && !passToken) return '--pass-token';
  if (args !== undefined) return unless(allowWrite, '--allow-write');
  return path === 'auth/token/lookup-self' ? undefined : unless(allowLease, '--allow-lease');
}

function covers(allowed: string, path: string, engine: Engine | undefined): boolean {
  // A proxy in front of Vault might decode or resolve such a path, so it is in no folder.
  if (/[%\\;]|(^|\/)\.{0,2}(\/|$)/.test(path)) return path === allowed;
  // Only the engine tells whether data/ is part of the API, or the name of a folder.
  const plain = (one: string) =>
    engine?.mount && one.startsWith(engine.mount) ? withoutDataSegment(one, engine) : one;
  return `${plain(path)}/`.startsWith(`${plain(allowed)}/`);
}

/** A laptop has more to lose than a container, so these go beyond the names that a pod refuses in a `.env` file. */
const RISKY_VARIABLES = [
  CODE_LOADING_VARIABLE,
  // Loaders and shells
  /^(DYLD_.*|GCONV_PATH|GLIBC_TUNABLES|OPENSSL_.*|PATHEXT|COMSPEC)$/,
  /^(ENV|IFS|PS[0-4]|CDPATH|FPATH|SHELL|SHELLOPTS|BASH.*|PROMPT_COMMAND|ZDOTDIR)$/,
  // Runtimes and build tools
  /^(NPM_CONFIG|YARN|PNPM|COREPACK|BUN|DENO|PIP|UV|GEM|BUNDLE|CARGO|CGO|LUA|CORECLR)_/,
  /^(PYTHON(USERBASE|WARNINGS|BREAKPOINT|INSPECT)|PERLLIB|PHPRC|PHP_INI_SCAN_DIR|ERL_.*FLAGS)$/,
  /^(CLASSPATH|.*_OPTS|DOTNET_(STARTUP_HOOKS|ADDITIONAL_DEPS|ROOT)|RUST(C.*|FLAGS))$/,
  /^(GO(FLAGS|ROOT|PATH|ENV|TOOLCHAIN|PROXY)|CC|CXX|(GNU)?MAKE(FLAGS|FILES))$/,
  // Programs that other programs start, and where they find their settings
  /^((GIT_)?(EDITOR|PAGER)|VISUAL|BROWSER|LESS(OPEN|CLOSE)|.*_ASKPASS|GIT_(DIR|.*_COMMAND|.*_DIFF))$/,
  /^((.*_)?HOME|USERPROFILE|TMPDIR|XDG_.*|KUBECONFIG|AWS_CONFIG_FILE|(DOCKER|COMPOSE)_.*)$/,
  // Where the caller's traffic and credentials go
  /^((HTTPS?|ALL)_PROXY|(VAULT|BAO)_.*(ADDR|PROXY|CONFIG_PATH|SKIP_VERIFY)|AWS_ENDPOINT_URL.*)$/,
  /^(SSL_CERT_.*|SSLKEYLOGFILE|.*_CA_BUNDLE|NODE_(EXTRA_CA_CERTS|TLS_REJECT_UNAUTHORIZED))$/,
  // A name with an equals sign would set another variable.
  /[^\w.-]/,
];

/** Ignores case, as Windows, npm and curl do. */
export function isRiskyVariable(name: string): boolean {
  return RISKY_VARIABLES.some((pattern) => pattern.test(name.toUpperCase()));
}
