/** The flags that say which manifests or which chart a command reads. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { Input } from '../../cli/common/inputs/inputs.ts';
import { DEFAULT_LAYOUT } from '../../cli/common/model/target.ts';
import { collect, parseFolder, parseNamespace } from './common-flags.ts';

const VALUE_FLAGS = {
  '-f, --values <file>': "the chart's values, or manifests if there is no chart; can be repeated",
  '--set <key=value>': 'set a chart value, as in Helm; can be repeated',
  '--set-string <key=value>': 'set a chart value to a string',
  '--set-json <key=json>': 'set a chart value from JSON',
  '--set-file <key=path>': 'set a chart value to the contents of a file',
  '--set-literal <key=value>': 'set a chart value to a literal string, which can contain commas',
  '--kube-version <version>': "the cluster's Kubernetes version (default: chosen by Helm)",
  '--api-versions <apis>':
    'additional API versions that the cluster supports, such as keda.sh/v1alpha1',
};
const CHART_FLAGS = {
  '--version <version>': "the chart's version (default: the latest)",
  '--repo <url>': "the chart's repository",
};

const flagsIn = (names: string) => names.split(/\s+/).map((name) => `--${name}`);

/** Further flags of Helm that decide which chart is rendered, or how. The help leaves them to Helm's own. */
const PASSED = {
  withValue: flagsIn(`username password ca-file cert-file key-file keyring registry-config
    repository-cache repository-config content-cache post-renderer post-renderer-args`),
  switches: flagsIn(`devel verify insecure-skip-tls-verify pass-credentials plain-http
    dependency-update skip-schema-validation enable-dns`),
};
/** These concern the cluster or Helm's output. They must not reach Helm, because some could hide a use of a Secret. */
const IGNORED = {
  withValue: [
    '-l',
    '-o',
    ...flagsIn(`timeout description labels output history-max burst-limit qps color colour
      kubeconfig kube-context kube-apiserver kube-token kube-ca-file kube-as-user kube-as-group
      kube-tls-server-name`),
  ],
  switches: [
    '-i',
    ...flagsIn(`wait wait-for-jobs create-namespace atomic rollback-on-failure cleanup-on-fail
      install replace force force-replace force-conflicts server-side take-ownership no-hooks
      skip-crds dry-run debug hide-notes hide-secret render-subchart-notes reset-values
      disable-openapi-validation kube-insecure-skip-tls-verify`),
  ],
};

/** Returns a function for the command's action, which makes the input of its operands and these flags. */
export function addInput(command: Command): (operands: readonly string[]) => Input {
  command
    .option(
      '-n, --namespace <name>',
      "the namespace for objects that don't specify one (default: from the kubeconfig context)",
      parseNamespace,
    )
    .option('-k, --kustomize <folder>', 'a kustomization; can be repeated', collect)
    .option('-R, --recursive', 'read directories recursively')
    .addOption(
      new Option(
        '--access-file <file>',
        'the access file, with your layout, grants and groups',
      ).conflicts('folder'),
    )
    .option(
      '--folder <path>',
      `the namespaces' folders in Vault, such as secret/teams/{namespace} (default: ${DEFAULT_LAYOUT})`,
      parseFolder,
    )
    .option(
      '--env <name=value>',
      'an environment variable that the installation sets in injection.env; can be repeated',
      addVariable,
    );
  const valueFlags = addHelmFlags(command, VALUE_FLAGS);
  const chartFlags = addHelmFlags(command, CHART_FLAGS);
  // Commander can't parse Helm's switches, which take a value only after an equals sign, as in --wait=legacy.
  const parseOptions = command.parseOptions.bind(command);
  command.parseOptions = (words) => parseOptions(withoutFurtherFlags(words, command, chartFlags));
  return (operands) => {
    const { namespace, kustomize, recursive, kubeVersion, accessFile, folder, env } =
      command.opts<Input>();
    return {
      operands,
      kustomize,
      recursive,
      namespace,
      kubeVersion,
      accessFile,
      folder,
      env,
      valueFlags,
      chartFlags,
    };
  };
}

function addVariable(text: string, before: Input['env']): Input['env'] {
  const [name, value] = text.split(/=(.*)/s);
  if (!name || value === undefined) throw new InvalidArgumentError('Write NAME=VALUE.');
  return { ...before, [name]: value };
}

/** Returns the arguments for Helm. The list is filled while the command line is parsed. */
function addHelmFlags(command: Command, descriptions: Record<string, string>): string[] {
  const given: string[] = [];
  for (const [flags, description] of Object.entries(descriptions)) {
    const option = new Option(flags, description);
    const note = (value: string) => {
      given.push(`${option.long}=${value}`);
      return value;
    };
    command.addOption(option.argParser(note));
  }
  return given;
}

/** Takes Helm's further flags out of the words, unless the command has them too, and adds to `passed` those that Helm needs. */
function withoutFurtherFlags(
  words: readonly string[],
  { options }: Command,
  passed: string[],
): string[] {
  const rest: string[] = [];
  const queue = [...words];
  for (let word = queue.shift(); word !== undefined; word = queue.shift()) {
    if (word === '--') return [...rest, word, ...queue];
    const [flag = ''] = word.split('=', 1);
    const isOwn = options.some(({ short, long }) => flag === short || flag === long);
    const list = isOwn
      ? undefined
      : [PASSED, IGNORED].find((one) => Object.values(one).flat().includes(flag));
    const isSplit = list?.withValue.includes(word);
    const whole = isSplit ? `${word}=${queue.shift() ?? ''}` : word;
    if (list === PASSED) passed.push(whole);
    // Commander would quote a mistyped --pasword=VALUE, so each value becomes a word of its own.
    else if (list === undefined) rest.push(...(/^(--[^=]+)=(.*)/s.exec(word)?.slice(1) ?? [word]));
  }
  return rest;
}
