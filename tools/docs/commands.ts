/** Writes the reference of the commands from their definitions, so that it says what `--help` says. */
import type { Command, Option } from 'commander';
import { addSubcommands } from '../../src/bin/command-line/all-subcommands.ts';
import { defineProgram } from '../../src/bin/command-line/parse.ts';
import { ALL_OPTIONS } from '../../src/cli/common/access/options/options.ts';
import { replacePart } from './replace-part.ts';

/** The program, and every command that its help lists. */
export function allCommands(command = defineProgram('', addSubcommands, () => {})): Command[] {
  return [
    command,
    ...command
      .createHelp()
      .visibleCommands(command)
      .flatMap((one) => allCommands(one)),
  ];
}

/** The words that call a command, such as `doctor pod`. The program itself has none. */
export function wordsOf(command: Command): string[] {
  return command.parent ? [...wordsOf(command.parent), command.name()] : [];
}

export function withCommands(page: string): string {
  const commands = allCommands();
  const sections = [...commands.map((one) => section(one, commands)), exitCodes(commands)].join(
    '\n',
  );
  return replacePart(replacePart(page, 'cluster', clusterFlags(commands)), 'commands', sections);
}

const choosesCluster = ({ long }: Option) => long === '--context' || long === '--kubeconfig';

/** Most commands have these flags, so the page lists them once. */
function clusterFlags(commands: readonly Command[]): string {
  const users = commands.filter(({ parent, options }) => parent && options.some(choosesCluster));
  const names = new Intl.ListFormat('en-GB').format(users.map((one) => `\`${titleOf(one)}\``));
  const table = flagTable(users[0]?.options.filter(choosesCluster) ?? []);
  return `${names} take these flags, before or after the command's name:\n\n${table}\n`;
}

const EXIT_CODES = 'Exit codes: ';

function exitCodes(commands: readonly Command[]): string {
  const rows = commands.flatMap((command) => {
    const note = notesOf(command).find((text) => text.startsWith(EXIT_CODES));
    if (note === undefined) return [];
    const codes = note.slice(EXIT_CODES.length).split(/; (?=\d )/);
    if (codes.map(([code]) => code).join() !== '0,1,2') {
      throw new Error(`the table has columns for 0, 1 and 2, which do not fit: ${note}`);
    }
    const cells = codes.map((code) => sentence(code.slice(2)));
    return `| \`${titleOf(command)}\` | ${cells.join(' | ')} |\n`;
  });
  return `## Exit codes\n\n| Command | 0 | 1 | 2 |\n|---|---|---|---|\n${rows.join('')}`;
}

function titleOf(command: Command): string {
  return wordsOf(command).join(' ') || command.name();
}

function summaryOf(command: Command): string {
  return sentence(command.description()).replace(/\.$/, '');
}

/** setup.md explains the keys of the access file, so a flag that only repeats a key needs no row here. */
function repeatsKey(command: Command, { long, short }: Option): boolean {
  const isKey = ALL_OPTIONS.some(({ key, name }) => key && long === `--${name}`);
  return command.name() === 'setup' && isKey && short === undefined;
}

/** These commands take many flags of another, whose section explains them. */
const SHARES_FLAGS_WITH: Readonly<Record<string, string>> = {
  run: 'check',
  'doctor pod': 'doctor',
};

const namesOf = (options: readonly Option[]) => options.map(({ long }) => `\`${long}\``).join(', ');

function section(command: Command, commands: readonly Command[]): string {
  const keys = command.options.filter((option) => repeatsKey(command, option));
  const others = command.options.filter(
    (option) => !(choosesCluster(option) || keys.includes(option)),
  );
  const model = SHARES_FLAGS_WITH[titleOf(command)];
  const explained = commands.find((one) => titleOf(one) === model)?.options.map(flagRow) ?? [];
  const shared = others.filter((option) => explained.includes(flagRow(option)));
  const flags = others.filter((option) => !shared.includes(option));
  const notes = notesOf(command).filter((text) => !text.startsWith(EXIT_CODES));
  const usage = fenced('text', [command.createHelp().commandUsage(command)]);
  const parts = [
    `## ${titleOf(command)}`,
    `${summaryOf(command)}.`,
    ...(command.registeredArguments.length > 0 ? [usage] : []),
    ...(flags.length > 0 ? [flagTable(flags)] : []),
    ...(shared.length > 0
      ? [`These flags work as for [\`${model}\`](#${model}): ${namesOf(shared)}.`]
      : []),
    ...(keys.length > 0
      ? [`These flags set [the keys of the same name](setup.md#keys): ${namesOf(keys)}.`]
      : []),
    ...notes.map(paragraph),
  ];
  return `${parts.join('\n\n')}\n`;
}

function flagTable(options: readonly Option[]): string {
  return ['| Flag | Meaning |', '|---|---|', ...options.map(flagRow)].join('\n');
}

function flagRow({ flags, description, argChoices, defaultValue }: Option): string {
  const choices = argChoices ? `. One of ${argChoices.map((one) => `\`${one}\``).join(', ')}` : '';
  const usual = defaultValue === undefined ? '' : ` (default: ${defaultValue})`;
  const meaning = sentence(description + usual).replace(
    /(?<=\(default: )(?!all\))[^\s`]+(?=\))/,
    '`$&`',
  );
  return `| \`${flags}\` | ${meaning}${choices} |`;
}

/** The paragraphs that the help prints below the flags. */
function notesOf(command: Command): string[] {
  let help = '';
  const writeOut = (text: string) => {
    help += text;
  };
  command.configureOutput({ writeOut }).outputHelp();
  return help.replace(command.helpInformation(), '').trim().split('\n\n');
}

function paragraph(text: string): string {
  const [heading = '', ...lines] = text.split('\n');
  if (!heading.endsWith(':')) return withCode(text);
  const block = lines.map((line) => line.slice(2));
  if (/^Examples?:/.test(heading)) return fenced('sh', block.slice(0, 1));
  return `${withCode(heading)}\n\n${fenced('text', block)}`;
}

function fenced(language: string, lines: readonly string[]): string {
  return [`\`\`\`${language}`, ...lines, '```'].join('\n');
}

export function sentence(text: string): string {
  return withCode(text.charAt(0).toUpperCase() + text.slice(1));
}

/** Marks flags, variables and placeholders as code, and makes links of the manual's paths. */
function withCode(text: string): string {
  return text
    .replace(
      /`[^`]*`|(?<![\w-])--?[a-z][a-z-]*|\b[A-Z]+(?:_[A-Z]+)+\b|KUBECONFIG|~[\w/.]+|'[^' ]*\*'|\{namespace\}/g,
      (code) => (code.startsWith('`') ? code : `\`${code}\``),
    )
    .replace(/docs\/([\w/-]+\.md)(#[\w-]+)?/g, '[$1](../$1$2)');
}
