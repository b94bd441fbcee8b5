/** Implements `kubernetes-vault run`: runs a command with the variables and files of a workload's container. */
import { sanitize } from '../../shared/base/sanitize.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import { type Caller, logInToRead, type VaultDeps } from '../common/caller/login.ts';
import { type Input, namespaceOf, readInput, withAnyAccessFile } from '../common/inputs/inputs.ts';
import { type Operands, pathsOf, releaseOf, separateChart } from '../common/inputs/operands.ts';
import { isFile, isFolder } from '../common/inputs/paths.ts';
import { formatInputError, InputError } from '../common/manifests/input-error.ts';
import type { ManifestObject } from '../common/manifests/shapes.ts';
import { folderIn } from '../common/model/target.ts';
import { type Choice, chooseApp } from './choose.ts';
import { type EnvironmentOptions, environmentFor } from './environment.ts';
import { GuardedReader } from './guarded-reader.ts';
import { writePrivateFolder } from './private-folder.ts';
import { repeatable } from './refusal.ts';
import { type RenderOptions, renderApp } from './render-app.ts';
import { settleShellValues } from './shell-values.ts';
import { type Ending, passOn, Supervisor } from './supervisor.ts';
import { Values } from './values.ts';

export interface RunCommand extends Input, Choice, RenderOptions, EnvironmentOptions {
  /** The program and its arguments. */
  readonly words: readonly string[];
}

interface RunDeps extends VaultDeps {
  /** Our own command line, without the program. */
  readonly args: readonly string[];
  readonly complain: (text: string) => void;
}

const NOT_STARTED = 2;

export async function runApp(command: RunCommand, deps: RunDeps): Promise<number> {
  try {
    return passOn(await runAndCleanUp(await withAnyAccessFile(command, deps.readFile), deps));
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    deps.complain(formatInputError('the command was not started', error));
    return NOT_STARTED;
  }
}

async function runAndCleanUp(command: RunCommand, deps: RunDeps): Promise<Ending> {
  const say = (line: string) => deps.complain(`kubernetes-vault: ${printable(line)}\n`);
  const namespace = namespaceOf(command, deps.variables);
  const parts = separateChart({ ...command, namespace });
  let objects: readonly ManifestObject[] = [];
  for (const part of parts) {
    const rendering = await readInput(part, deps.variables);
    if (rendering.failure) throw new InputError(rendering.failure);
    objects = objects.concat(rendering.objects);
  }
  const args = repeatable(deps.args, deps.variables);
  const app = chooseApp(objects, { ...command, namespace }, { args, paths: pathsIn(parts) });
  say(`${app.title}, container ${app.container.name}, from ${app.source}`);
  for (const warning of app.warnings) say(`warning: ${warning}`);
  if (app.namespace !== namespace)
    say(
      `your namespace is ${namespace}. To allow the manifest's folder, name its namespace with -n`,
    );

  // These are undone in reverse: the files first, then the leases, and only then can a signal end this process.
  await using atEnd = new AsyncDisposableStack();
  const caller = atEnd.use(await logInToRead(deps));
  const supervisor = atEnd.use(new Supervisor());
  const folder = folderIn(command, namespace);
  const reader = atEnd.use(new GuardedReader({ caller, consent: command, folder, say }));
  const shell = command.passToken
    ? withToken(deps.variables, caller)
    : withoutTokens(deps.variables);
  const values = new Values(caller, reader, app);
  const render = async () => {
    const context = { values, args, namespace, shell, say };
    const options = { ...command, skip: await settleShellValues(app, command, context) };
    return await renderApp(app, options, context);
  };
  const rendered = await Promise.race([render(), supervisor.interrupted]);
  if (typeof rendered === 'string') {
    say(`stopping after ${rendered}`);
    return rendered;
  }
  const directory = writePrivateFolder(rendered.files, shell, atEnd, say);
  const forTemplates = Object.entries(command.env ?? {}).filter(
    ([name]) => !(name in app.podFields),
  );
  const variables = environmentFor(rendered, command, { shell, directory, forTemplates, say });
  return await supervisor.run(command.words, variables, say);
}

/** Undefined if a chart or a pipe is among the inputs, because no path can stand for those. */
function pathsIn(parts: readonly Operands[]): string[] | undefined {
  if (parts.some(releaseOf)) return undefined;
  const paths = parts.flatMap((part) => [...(part.kustomize ?? []), ...pathsOf(part)]);
  const isLasting = (path: string): boolean =>
    !path.startsWith('/dev/') && (isFile(path) || isFolder(path));
  return paths.every(isLasting) ? paths : undefined;
}

/** The address goes with the token, because an app that doesn't read BAO_ADDR would send the token to its default address. */
function withToken(variables: Environment, { access }: Caller): Environment {
  const VAULT_TOKEN = access.login.token.reveal();
  return { ...variables, VAULT_ADDR: access.issuer?.address, VAULT_TOKEN };
}

function withoutTokens(variables: Environment): Environment {
  return { ...variables, VAULT_TOKEN: undefined, BAO_TOKEN: undefined };
}

function printable(line: string): string {
  return sanitize(line, [], Number.POSITIVE_INFINITY);
}
