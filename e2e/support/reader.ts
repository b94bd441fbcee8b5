import { cpSync, globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { blocksIn, commandsIn, filesIn, sectionOf } from '../../test/support/docs/markdown.ts';
import { execute } from '../../test/support/execute.ts';
import { ScratchFolder } from '../../test/support/real/scratch-folder.ts';

const ROOT = join(import.meta.dirname, '..', '..');

const COMMAND_LINE = `'${process.execPath}' '${join(ROOT, 'dist', 'kubernetes-vault.mjs')}'`;
/** Some pages wait in a loop without an end, as a person can. */
const PATIENCE_MS = 900_000;
const FILES_OF_SETUP = /(?:values\.setup\.yaml -f )?values\.own\.yaml/g;
const ASKS_FOR_CONFIRMATION = /\bkubernetes-vault (?:apply|cleanup)\b/g;

/** A section of a page, or the whole page without a heading. */
export interface Passage {
  readonly page: string;
  readonly heading?: string;
}

/** The text of a passage. `page` is a path from the project's folder. */
export function passage({ page, heading }: Passage): string {
  const whole = readFileSync(join(ROOT, page), 'utf8');
  return heading === undefined ? whole : sectionOf(whole, heading);
}

function withOneValuesFile(commands: string): string {
  const page = 'docs/how-to/named-approles.md';
  const helm = commandsIn(passage({ page, heading: 'Change values or upgrade' }));
  return commands
    .replaceAll('kubernetes-vault apply -f access.yaml\n', helm)
    .replace(FILES_OF_SETUP, 'values.yaml');
}

/** A user with a shell, in a folder with the project's deploy/, who types the guides' commands and confirms their changes. */
export class Reader {
  readonly #folder = new ScratchFolder('reader').path;
  readonly #environment: NodeJS.ProcessEnv;
  readonly #colleague: Reader | undefined;
  readonly #substitutions: [example: RegExp, own: string][] = [];
  /** Runs Helm with values.yaml, in place of `apply` and its two files, as named-approles.md says to. */
  hasOneValuesFile = false;
  /** A kubeconfig that this reader shares with no colleague. */
  kubeconfig: string | undefined;
  /** A token for Vault that this reader shares with no colleague. */
  vaultToken: string | undefined;

  /** @param colleague another reader, whose programs, variables and substitutions this one shares */
  constructor(colleague?: Reader) {
    this.#colleague = colleague;
    this.#environment = colleague ? colleague.#environment : { ...process.env };
    const prefix = process.env['E2E_IMAGE_PREFIX'];
    cpSync(join(ROOT, 'deploy'), this.path('deploy'), { recursive: true });
    if (colleague) symlinkSync(colleague.path('bin'), this.path('bin'));
    else {
      mkdirSync(this.path('bin'));
      this.installs('kubernetes-vault', COMMAND_LINE);
    }
    if (prefix) this.#takeImagesFrom(prefix);
  }

  path(...names: readonly string[]): string {
    return join(this.#folder, ...names);
  }

  installs(name: string, program: string): void {
    writeFileSync(this.path('bin', name), `#!/bin/sh\nexec ${program} "$@"\n`, { mode: 0o755 });
  }

  exports(variables: Readonly<Record<string, string>>): void {
    Object.assign(this.#environment, variables);
  }

  /** From now on, types and saves the reader's own value in place of an example. */
  substitutes(example: RegExp, own: string): void {
    this.#substitutions.push([example, own]);
  }

  /** Saves the blocks of a passage that have a file's name in their first line. */
  saves(where: Passage): void {
    for (const [name, block] of filesIn(passage(where))) this.writes(name, block);
  }

  /** Saves a file in the folder. */
  writes(name: string, content: string): void {
    mkdirSync(dirname(this.path(name)), { recursive: true });
    writeFileSync(this.path(name), this.#substituted(content));
  }

  /**
   * Saves the files of a passage, types its commands one after another, and stops at the first that fails.
   * @param without matches the code blocks to leave out
   * @returns the output
   * @throws Error with the output, if a command fails
   */
  types(where: Passage, without?: RegExp): Promise<string> {
    this.saves(where);
    const blocks = blocksIn(passage(where), 'sh').filter((block) => !without?.test(block));
    return this.typed(blocks.join(''));
  }

  /** Like `types`, for commands outside of code blocks. */
  async typed(commands: string): Promise<string> {
    if (commands.trim() === '') throw new Error('there is no command');
    const adapted = this.hasOneValuesFile ? withOneValuesFile(commands) : commands;
    const confirmed = this.#substituted(adapted).replace(ASKS_FOR_CONFIRMATION, '$& <<< y');
    const args = ['-euo', 'pipefail', '-c', `PATH='${this.path('bin')}':$PATH\n${confirmed}`];
    const env = {
      ...this.#environment,
      ...(this.kubeconfig && { KUBECONFIG: this.kubeconfig }),
      ...(this.vaultToken && { VAULT_TOKEN: this.vaultToken, BAO_TOKEN: this.vaultToken }),
    };
    const options = { cwd: this.#folder, env, timeout: PATIENCE_MS };
    return (await execute('bash', args, options)).stdout;
  }

  #substituted(text: string): string {
    const shared = this.#colleague ? this.#colleague.#substituted(text) : text;
    return this.#substitutions.reduce(
      (result, [example, own]) => result.replace(example, own),
      shared,
    );
  }

  #takeImagesFrom(prefix: string): void {
    for (const file of globSync('**/*.yaml', { cwd: this.path('deploy') })) {
      const text = readFileSync(this.path('deploy', file), 'utf8');
      const ours = /(\bimage: (?:"')?)(kubernetes-vault[\w-]*:)/g;
      this.writes(join('deploy', file), text.replaceAll(ours, `$1${prefix}/$2`));
    }
  }
}
