/** Reads the rows in table/, and turns each into the files that a team would have in Git. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { imageOf } from '../../support/images.ts';

/** Variables by name, and files by their absolute path or by `./NAME` in the default folder. `null` means absent. */
export type Values = Readonly<Record<string, string | null>>;

/** `passes` even with `--strict`, `warns` and so fails only with `--strict`, or `fails` without it. */
export type Verdict = 'passes' | 'warns' | 'fails';

/** The YAML in a row is text, so that its comments, repeated keys and placeholders reach the tools as written. */
export interface Manifests {
  /** The kind of the workload in web.yaml. Default: Deployment. */
  readonly kind?: 'StatefulSet' | 'DaemonSet' | 'Job';
  /** Lines for web.yaml, by their place. `metadata` is the workload's, and all others are in its pod template. */
  readonly metadata?: string;
  readonly template?: string;
  readonly labels?: string;
  readonly annotations?: string;
  readonly spec?: string;
  readonly container?: string;
  /** More files, by path. */
  readonly files?: Readonly<Record<string, string>>;
  /** Values for chart/, which Helm then installs in place of web.yaml. */
  readonly values?: string;
  /** Flux's `postBuild.substitute`. */
  readonly substitute?: Readonly<Record<string, string>>;
  /** The arguments of `check` that name the input, and the commands that deploy it, if they are not the usual ones. */
  readonly input?: string;
  readonly deploy?: string;
}

export interface Row extends Manifests {
  readonly name: string;
  /** An existing namespace. By default, each row gets its own, whose name replaces the word `shop`. */
  readonly namespace?: string;
  readonly check: Verdict;
  /** What the author expects the app to get. Default: the database's password in `DB_PASSWORD`. */
  readonly wants?: Values;
  /** `works`, or a pattern for the evidence that it doesn't: `refused: ERROR`, `wrong: NAMES` or a Warning Event. */
  readonly node: string;
}

/** The content of each namespace's folder in Vault. */
export const SECRETS = {
  db: { user: 'web', password: 's3cret', port: 5432 },
  prod: { password: 'prod-s3cret' },
  'mail/smtp': { SMTP_USER: 'mailer', SMTP_PASSWORD: 'stamp' },
  odd: {
    apostrophe: "it's",
    empty: '',
    encoded: 'aGVsbG8=',
    nested: { hosts: ['a', 'b'] },
    sentence: 'Go prints <no value> here',
  },
};

/** Defines `filesIn`, which reads a folder's files as `[PREFIX + NAME, CONTENT]`. `**` alone skips linked folders. */
export const FILES_IN = `const filesIn = (folder, prefix) => fs.globSync('**', { cwd: folder })
  .flatMap((name) => [name, ...fs.globSync(name + '/*', { cwd: folder })])
  .filter((name) => fs.statSync(path.join(folder, name)).isFile())
  .map((name) => [prefix + name, fs.readFileSync(path.join(folder, name), 'utf8')]);`;

/** Prints its `Values`, and then keeps running if it has an argument. */
const APP = `${FILES_IN}
const files = [...filesIn('/var/run/secrets/boostport.com', './'), ...filesIn('/etc/app', '/etc/app/')];
console.log(JSON.stringify({ ...process.env, ...Object.fromEntries(files) }));
if (process.argv[1]) setInterval(() => {}, 1e6);`;

const IMAGE = imageOf('kubernetes-vault-sample-app');
const COMMAND = JSON.stringify(['/usr/bin/node', '--eval', APP]);

export function rowsOf(table: string): Row[] {
  return parse(readFileSync(join(import.meta.dirname, 'table', `${table}.yaml`), 'utf8'));
}

/** All files but those of chart/ in this folder. */
export function filesOf(row: Manifests): Record<string, string> {
  if (row.values === undefined) return { 'web.yaml': workloadOf(row), ...row.files };
  const defaults = `image: ${IMAGE}\ncommand: ${COMMAND}\n`;
  return { 'chart/values.yaml': defaults, 'values.yaml': row.values, ...row.files };
}

function workloadOf(row: Manifests): string {
  const isJob = row.kind === 'Job';
  const at = (depth: number, text = '') => text.trimEnd().replace(/^(?=.)/gm, ' '.repeat(depth));
  return `apiVersion: ${isJob ? 'batch' : 'apps'}/v1
kind: ${row.kind ?? 'Deployment'}
metadata:
  name: web
${at(2, row.metadata)}
spec:
  ${isJob ? 'backoffLimit: 0' : 'selector: { matchLabels: { app: web } }'}
  template:
${at(4, row.template)}
    metadata:
      labels:
        app: web
${at(8, row.labels)}
${at(6, row.annotations && 'annotations:')}
${at(8, row.annotations)}
    spec:
      restartPolicy: ${isJob ? 'Never' : 'Always'}
      terminationGracePeriodSeconds: 1
${at(6, row.spec)}
      containers:
        - name: web
          image: ${IMAGE}
          command: ${COMMAND}
          args: [${isJob ? '' : 'serve'}]
${at(10, row.container)}
`.replaceAll(/\n+/g, '\n');
}
