/** The program's own help, which lists the commands by audience before any option. */
import type { Command, Help } from 'commander';

const GROUPS = [
  {
    heading: 'Commands for app developers:',
    names: ['check', 'run', 'uses', 'inject'],
    task: 'check a manifest, and then run the app locally with its secrets',
    example: [
      'kubernetes-vault check web.yaml -n shop',
      'kubernetes-vault run web.yaml -n shop -- npm start',
    ],
  },
  {
    heading: 'Commands for the platform team:',
    names: ['apply', 'status', 'doctor', 'convert', 'cleanup', 'setup', 'members'],
    task: 'preview the installation in the current cluster',
    example: ['kubernetes-vault apply -f access.yaml --dry-run'],
  },
];

export function overview(program: Command, help: Help): string {
  const width = help.longestOptionTermLength(program, help);
  const options = help
    .visibleOptions(program)
    .map((one) => help.formatItem(help.optionTerm(one), width, help.optionDescription(one), help));
  const paragraphs = [
    `Usage: ${help.commandUsage(program)}`,
    help.boxWrap(program.description(), help.helpWidth ?? 80),
    commandList(program, help),
    ['Options:', ...options].join('\n'),
  ];
  return `${paragraphs.join('\n\n')}\n`;
}

export function commandList(program: Command, help: Help = program.createHelp()): string {
  const summaries = new Map(
    help.visibleCommands(program).map((one) => [one.name(), one.description()]),
  );
  const all = [...summaries.keys()];
  const width = Math.max(...all.map((name) => name.length));
  const row = (name: string) => help.formatItem(name, width, summaries.get(name) ?? '', help);
  return [
    ...GROUPS.flatMap(({ heading, names, task, example }) => [
      heading,
      ...names.map(row),
      `\n  For example, ${task}:`,
      ...example.map((line) => `    ${line}`),
      '',
    ]),
    'Other commands:',
    ...all.filter((name) => !GROUPS.some(({ names }) => names.includes(name))).map(row),
  ].join('\n');
}
