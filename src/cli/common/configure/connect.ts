/** Logs in to the Vault that a plan is for. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { messageOf } from '../../../shared/base/errors.ts';
import { quoted } from '../../../shared/base/shell-quote.ts';
import type { Environment } from '../../../shared/base/user-text.ts';
import type { SetupPlan } from '../access/plan.ts';
import { AdminSession } from '../caller/admin-session.ts';
import { logInAsCaller, type VaultDeps } from '../caller/login.ts';
import { findServer, sameAddress, TwoServersError } from '../caller/server.ts';
import { linesOf } from './change.ts';
import { Refusal } from './refusal.ts';

export interface Administrator extends AsyncDisposable {
  readonly session: AdminSession;
  /** How the user's shell calls the same Vault, for the commands in advice. */
  readonly vaultCli: string;
}

/** @throws Refusal, or TwoServersError if the shell is set up for another Vault */
export async function connectAsAdministrator(
  { address, namespace = '' }: SetupPlan['vault'],
  deps: VaultDeps,
): Promise<Administrator> {
  const { program, get } = findServer(deps.variables);
  requireSameServer(address, deps.variables);
  const { VAULT_NAMESPACE: _, BAO_NAMESPACE: __, ...rest } = deps.variables;
  const variables = {
    ...rest,
    ...(get('ADDR') === undefined && { VAULT_ADDR: address }),
    ...(namespace && { VAULT_NAMESPACE: namespace }),
  };
  const caller = await logInAsCaller({ ...deps, variables }).catch((error: unknown) => {
    throw new Refusal(
      `Cannot use Vault at ${address}:`,
      ...linesOf(messageOf(error)).map((line) => `  ${line}`),
    );
  });
  const progress = (line: string) => deps.complain(`kubernetes-vault: ${line}\n`);
  const session = new AdminSession(caller, progress);
  return {
    session,
    vaultCli: inUsersShell(
      installedCli(program, deps.variables),
      deps.variables,
      address,
      namespace,
    ),
    async [Symbol.asyncDispose]() {
      await session[Symbol.asyncDispose]();
      caller[Symbol.dispose]();
    },
  };
}

/** The shell's token may belong to the shell's address. That address isn't printed, because it may contain a password. */
function requireSameServer(address: string, shell: Environment): void {
  const names = ['VAULT_ADDR', 'BAO_ADDR'].filter(
    (name) => !sameAddress(shell[name] || address, address),
  );
  if (names.length === 0) return;
  throw new TwoServersError(
    [
      `the script is for ${address}, which differs from ${names.join(' and ')}, so it is unclear which server you mean`,
      `to use the script's address, run this, and log in there: export ${names.map((name) => `${name}=${quoted(address)}`).join(' ')}`,
      'to use your address, print a new script with kubernetes-vault setup while that address is set',
    ].join('\n'),
  );
}

/** OpenBao's CLI also reads VAULT_ADDR, so many of its users have no `vault`. */
function installedCli(program: string, { PATH = '' }: Environment): string {
  const isInstalled = (name: string) =>
    PATH.split(delimiter).some((folder) => existsSync(join(folder, name)));
  return [program, 'bao'].find(isInstalled) ?? program;
}

/** Each of these would override the address or the namespace, or change the form of Vault's answers. */
const OVERRIDES = ['AGENT_ADDR', 'FORMAT', 'WRAP_TTL'].flatMap((name) => [
  `VAULT_${name}`,
  `BAO_${name}`,
]);

function inUsersShell(
  program: string,
  shell: Environment,
  address: string,
  namespace: string,
): string {
  const { VAULT_ADDR, BAO_ADDR, VAULT_NAMESPACE, BAO_NAMESPACE } = shell;
  const isSameNamespace = (BAO_NAMESPACE || VAULT_NAMESPACE || '') === namespace;
  const unset = [...OVERRIDES, ...(isSameNamespace ? [] : ['BAO_NAMESPACE'])];
  const changes = [
    ...unset.filter((name) => shell[name] !== undefined).map((name) => `-u ${name}`),
    ...(VAULT_ADDR || BAO_ADDR ? [] : [`VAULT_ADDR=${quoted(address)}`]),
    ...(isSameNamespace ? [] : [`VAULT_NAMESPACE=${quoted(namespace)}`]),
  ];
  return changes.length === 0 ? program : `env ${changes.join(' ')} ${program}`;
}
