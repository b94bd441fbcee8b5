/** Describes the keys of the access file, for the manual and for editors. */
import { ALL_OPTIONS, type NamedOption } from '../../src/cli/common/access/options/options.ts';
import { onOrOff } from '../../src/cli/common/access/options/types.ts';
import { sentence } from './commands.ts';
import { replacePart } from './replace-part.ts';

export function withSetupKeys(page: string): string {
  const rows = ALL_OPTIONS.filter(({ key }) => key).map(
    (option) => `| \`${option.name}\` | ${defaultOf(option)} | ${meaningOf(option)} |`,
  );
  const onlyKeys = ALL_OPTIONS.filter(({ flag }) => !flag).map(({ name }) => name);
  const onlyFlags = ALL_OPTIONS.filter(({ key }) => !key).map(({ name }) => `--${name}`);
  const lines = [
    '| Key | Default | Meaning |',
    '|---|---|---|',
    ...rows,
    '',
    `Every key except ${listed(onlyKeys)} is also a flag of the same name, such as \`--folder\`.`,
    `The flags ${listed(onlyFlags)} have no key.`,
  ];
  return replacePart(page, 'keys', `${lines.join('\n')}\n`);
}

/** Editors show this as plain text, so it has no links. */
export function descriptionOf(option: NamedOption): string {
  const meaning = meaningOf(option).replace(/\[(.+?)\]\(.+?\)/g, '$1');
  const usual = option.default ?? option.otherwise;
  return usual === undefined ? `${meaning}.` : `${meaning}. Default: ${usual}.`;
}

function meaningOf({ reference, help }: NamedOption): string {
  return reference ?? sentence(help);
}

function defaultOf({ type, default: value, otherwise = 'none' }: NamedOption): string {
  if (value === undefined && type !== onOrOff) return sentence(otherwise);
  return `\`${value ?? false}\``;
}

function listed(names: readonly string[]): string {
  return new Intl.ListFormat('en-GB').format(names.map((name) => `\`${name}\``));
}
