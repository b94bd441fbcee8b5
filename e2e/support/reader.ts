import { cpSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { blocksIn, commandsIn, sectionOf } from '../../test/support/docs/markdown.ts';
import { execute } from '../../test/support/execute.ts';
import { ScratchFolder } from '../../test/support/real/scratch-folder.ts';

const ROOT = join(import.meta.dirname, '..', '..');

const COMMAND_LINE = `'${process.execPath}' '${join(ROOT, 'dist', 'kubernetes-vault.mjs')}'`;
const FILES_OF_SETUP = /(?:values\.setup\.yaml -f )?values\.own\.yaml/g;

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

/** A user with a shell, in a folder with the project's deploy/, who types the guides' commands. */
export class Reader {
  readonly #folder = new ScratchFolder('reader').path;
  readonly #environment = { ...process.env };
  /** Types values.yaml in place of the two files of `setup`, as named-approles.md says to. */
  hasOneValuesFile = false;

  constructor() {
    const prefix = process.env['E2E_IMAGE_PREFIX'];
    cpSync(join(ROOT, 'deploy'), this.path('deploy'), { recursive: true });
    mkdirSync(this.path('bin'));
    this.installs('kubernetes-vault', COMMAND_LINE);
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

  /** Saves the YAML blocks of a passage that have a file's name in their first line. */
  saves(where: Passage): void {
    for (const block of blocksIn(passage(where), 'yaml')) {
      const [, name] = /^# (\S+)\n/.exec(block) ?? [];
      if (name) this.writes(name, block);
    }
  }

  /** Saves a file in the folder. */
  writes(name: string, content: string): void {
    writeFileSync(this.path(name), content);
  }

  /**
   * Saves the files of a passage, types its commands one after another, and stops at the first that fails.
   * @returns the output
   * @throws Error with the output, if a command fails
   */
  types(where: Passage): Promise<string> {
    this.saves(where);
    return this.typed(commandsIn(passage(where)));
  }

  /** Like `types`, for commands outside of code blocks. */
  async typed(commands: string): Promise<string> {
    if (commands.trim() === '') throw new Error('there is no command');
    const adapted = this.hasOneValuesFile
      ? commands.replace(FILES_OF_SETUP, 'values.yaml')
      : commands;
    const args = ['-euo', 'pipefail', '-c', `PATH='${this.path('bin')}':$PATH\n${adapted}`];
    return (await execute('bash', args, { cwd: this.#folder, env: this.#environment })).stdout;
  }

  #takeImagesFrom(prefix: string): void {
    for (const file of globSync('**/*.yaml', { cwd: this.path('deploy') })) {
      const text = readFileSync(this.path('deploy', file), 'utf8');
      const ours = /(\bimage: (?:"')?)(kubernetes-vault[\w-]*:)/g;
      this.writes(join('deploy', file), text.replaceAll(ours, `$1${prefix}/$2`));
    }
  }
}
