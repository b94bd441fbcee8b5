import { parseProxy, proxyVariable, type WebProxy } from '../../base/proxy.ts';
import { cleanText } from '../../base/user-text.ts';

/** A route to Vault that is not the usual, direct one. */
interface Route {
  /** Undefined: the variable is ignored, and the route is direct. */
  readonly proxy: WebProxy | undefined;
  /** For the log. */
  readonly notice: string;
}

/** Undefined: directly, and no variable says otherwise. */
export type FindRoute = (url: URL) => Route | undefined;

const OWN = 'VAULT_PROXY_ADDR';

/** VAULT_PROXY_ADDR overrides HTTPS_PROXY, HTTP_PROXY and NO_PROXY, as in Vault's own client. */
export function routesOf(environment: NodeJS.ProcessEnv): FindRoute {
  return (url) => {
    const variable = environment[OWN] ? OWN : proxyVariable(environment, url);
    if (variable === undefined) return undefined;
    const proxy = parseProxy(variable, cleanText(environment[variable] ?? ''));
    const toAvoid = variable === OWN ? 'unset that variable' : `add ${url.hostname} to NO_PROXY`;
    const notice =
      proxy === undefined
        ? `${variable} is ignored, and Vault reached directly: it is not the address of an http:// or https:// proxy`
        : `Vault is reached through ${proxy.name}; to reach it directly, ${toAvoid}`;
    return { proxy, notice };
  };
}
