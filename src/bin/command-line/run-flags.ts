import type { Command } from 'commander';
import type { RunCommand } from '../../cli/run/run-app.ts';
import { collect } from './common-flags.ts';
import { addInput } from './input-flags.ts';

const REPEATED_FLAGS = {
  '--allow-read <path>': "allow this KV secret or folder outside the namespace's folder",
  '--allow-lease <path>': 'allow a read from another engine, and revoke its lease at the end',
  '--allow-write <path>': 'allow a write, such as one that issues a certificate',
  '--allow-variable <name>': 'let the manifest set a variable such as NODE_OPTIONS',
  '--skip <name>': 'leave out this variable, file or volume',
};

export function addRun(program: Command, choose: (options: RunCommand) => void): void {
  const run = program
    .command('run')
    .description("run a command on this machine with a workload's variables and files")
    .usage('[options] [input...] -- <command...>')
    .argument('[input...]', 'manifests, or a release and its chart, as for check')
    .option('--workload <name>', 'NAME or KIND/NAME, if several workloads get secrets')
    .option('-c, --container <name>', 'the container, if several get secrets');
  for (const [flags, description] of Object.entries(REPEATED_FLAGS))
    run.option(flags, `${description}; can be repeated`, collect);
  run.option('--pass-token', 'give the command your Vault token');
  const inputOf = addInput(run);
  // Commander would drop the two dashes, and mix the command with the inputs.
  let words: string[] = [];
  const parseOptions = run.parseOptions.bind(run);
  run.parseOptions = (all) => {
    const end = all.includes('--') ? all.indexOf('--') : all.length;
    words = all.slice(end + 1);
    return parseOptions(all.slice(0, end));
  };
  run.addHelpText('after', NOTES).action((operands: string[], options: RunCommand) => {
    if (!words[0]) run.error('error: put the command after --, as in: run web.yaml -- npm start');
    choose({ ...options, ...inputOf(operands), words });
  });
}

const NOTES = `
It reads Vault once, with VAULT_ADDR and your own token, and needs no cluster.
The files are in the folder that CREDENTIALS_PATH names, until the command ends.

Examples:
  kubernetes-vault run web.yaml -- npm start
  kubernetes-vault run overlays/dev -n shop --workload web -- docker compose up
  kubernetes-vault run web ./chart -n shop --allow-lease database/creds/shop.web -- npm test

Exit codes: 0 the command has succeeded; 1 or any other code of the command passes through; 2 the command line is wrong, or a value cannot be rendered`;
