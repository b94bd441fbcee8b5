/** What the parser needs for any command line but the controller's. */
export { complete } from './complete.ts';
export { COMPLETION_SCRIPTS } from './completion-scripts.ts';
export { addSubcommandsWith } from './subcommands.ts';
