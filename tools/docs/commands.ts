/** Writes the reference of the commands from their definitions, so that it says what `--help` says. */
import type { Command, Option } from 'commander';
import { defineProgram } from '../../src/bin/command-line/parse.ts';
import { addSubcommands } from '../../src/bin/command-line/subcommands.ts';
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
  const rows = commands.map((command) => {
    const title = titleOf(command);
    const anchor = title.toLowerCase().replaceAll(' ', '-');
    return `| [${title}](#${anchor}) | ${summaryOf(command)} |`;
  });
  const overview = ['| Command | What it does |', '|---|---|', ...rows, ''].join('\n');
  const sections = commands.map(section).join('\n');
  return replacePart(replacePart(page, 'overview', overview), 'commands', sections);
}

function titleOf(command: Command): string {
  return wordsOf(command).join(' ') || command.name();
}

function summaryOf(command: Command): string {
  return sentence(command.description()).replace(/\.$/, '');
}

function section(command: Command): string {
  const flags = ['| Flag | Meaning |', '|---|---|', ...command.options.map(flagRow)];
  const parts = [
    `## ${titleOf(command)}`,
    `${summaryOf(command)}.`,
    fenced('text', [command.createHelp().commandUsage(command)]),
    ...(command.options.length > 0 ? [flags.join('\n')] : []),
    ...notesOf(command).map(paragraph),
  ];
  return `${parts.join('\n\n')}\n`;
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
  if (text.startsWith('Exit codes: ')) {
    const rows = text.replace('Exit codes: ', '').split(/; (?=\d )/);
    const cells = rows.map((row) => `| ${row[0]} | ${sentence(row.slice(2))} |`);
    return ['| Exit code | Meaning |', '|---|---|', ...cells].join('\n');
  }
  const [heading = '', ...lines] = text.split('\n');
  if (!heading.endsWith(':')) return withCode(text);
  const language = /^Examples?:/.test(heading) ? 'sh' : 'text';
  const block = lines.map((line) => line.slice(2));
  return `${withCode(heading)}\n\n${fenced(language, block)}`;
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
    .replace(/docs\/([\w/-]+\.md)/g, '[$1](../$1)');
}
