/** Building the schemas of the access file takes a quarter of a bare Node's start, so most commands do without this file. */
import { ALL_OPTIONS } from '../../cli/common/access/options/options.ts';
import { addSubcommandsWith } from './subcommands.ts';

export const addSubcommands = addSubcommandsWith.bind(undefined, ALL_OPTIONS);
