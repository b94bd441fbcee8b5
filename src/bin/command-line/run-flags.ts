import type { Command } from 'commander';
import type { RunCommand } from '../../cli/run/run-app.ts';
import { collect } from './common-flags.ts';
import { addInput } from './input-flags.ts';

const REPEATED_FLAGS = {
  '--allow-read <path>': "allow this KV secret or folder outside the namespace's folder",
  '--allow-lease <path>': 'allow a read from another secrets engine, and revoke its lease on exit',
  '--allow-write <path>': 'allow a write, such as one that issues a certificate',
  '--allow-variable <name>':
    "allow the manifest to replace your shell's environment variable, or to set a restricted one such as NODE_OPTIONS",
  '--skip <name>': "omit this environment variable, file or volume, and keep your shell's value",
};

export function addRun(program: Command, choose: (options: RunCommand) => void): void {
  const run = program
    .command('run')
    .description("run a local command with a workload's secrets")
    .usage('[options] [input...] -- <command...>')
    .argument('[input...]', 'manifests, kustomizations, and at most one release and its chart')
    .option(
      '--workload <name>',
      'the workload, as NAME or KIND/NAME; required if several use secrets',
    )
    .option('-c, --container <name>', 'the container; required if several use secrets');
  for (const [flags, description] of Object.entries(REPEATED_FLAGS))
    run.option(flags, `${description}; can be repeated`, collect);
  run.option(
    '--local-paths',
    "point environment variables that name the pod's secret files to the local copies",
  );
  run.option('--pass-token', 'pass your Vault token to the command');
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
Reads the secrets once, using VAULT_ADDR and your own token. No cluster is required.
Files are written to the directory in CREDENTIALS_PATH, and deleted when the command exits.

Examples:
  kubernetes-vault run web.yaml -- npm start
  kubernetes-vault run overlays/dev -n shop --workload web -- docker compose up
  kubernetes-vault run web ./chart -n shop --allow-lease database/creds/shop.web -- npm test

Exit codes: 0 the command succeeded; 1 the command failed (any exit code is passed through); 2 the command line is invalid or ambiguous, or a value cannot be rendered`;
