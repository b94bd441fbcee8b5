import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseGoDuration } from '../src/shared/base/duration.ts';
import { type Command, command, type Kubectl, output } from './kubectl.ts';
import type { Check, Step } from './steps.ts';
import { ROOT } from './workloads.ts';

type Work = { readonly isDone: Check; readonly run: readonly Command[] };

/** Where the input comes from and the output goes, if you type the command by hand. */
interface Pipes extends Partial<Command> {
  /** A file. */
  readonly from?: string;
  /** A command, in place of `from`. */
  readonly fedBy?: string;
  /** A file. */
  readonly to?: string;
}

/** In a policy's file, this stands for the accessor of an auth method, which Vault chooses. */
export const ACCESSOR = 'ACCESSOR';

/** Vault's command line in a pod. In development mode, it finds the root token in its HOME. */
export class Vault {
  readonly #target: string;

  constructor(cli: string, pod = 'deploy/vault') {
    this.#target = `${pod} -- ${cli}`;
  }

  command(
    words: string,
    { from, fedBy = from && `cat ${from}`, to, ...more }: Pipes = {},
  ): Command {
    const line = `exec -n vault ${fedBy ? '-i ' : ''}${this.#target} ${words}`;
    const byHand = [`${fedBy ? `${fedBy} | ` : ''}kubectl ${line}${to ? ` > ${to}` : ''}`];
    return command(line, { byHand, input: (previous) => (fedBy ? previous : ''), ...more });
  }

  /** Checks that Vault answers the command, and that the answer is the expected one. */
  answers(words: string, isExpected = (_answer: string) => true): Check {
    return async (kubectl) => isExpected(await output(kubectl, this.command(words)));
  }

  /** Those of all valid tokens. */
  async accessors(kubectl: Kubectl): Promise<readonly string[]> {
    const list = this.command('list -format=json auth/token/accessors');
    return JSON.parse(await output(kubectl, list));
  }

  enable(list: 'auth' | 'secrets', path: string, words = path): Work {
    return {
      isDone: this.answers(`${list} list -format=json`, (all) => `${path}/` in JSON.parse(all)),
      run: [this.command(`${list} enable ${words}`)],
    };
  }

  write(
    path: string,
    fields: Readonly<Record<string, string | number | boolean | string[]>>,
  ): Work {
    const wanted = Object.entries(fields);
    const words = wanted.map(([key, value]) => `${key}=${String(value)}`.replace(/.*\*.*/, "'$&'"));
    return {
      isDone: this.answers(`read -format=json ${path}`, (answer) => {
        const { data } = JSON.parse(answer);
        return wanted.every(([key, value]) => String(data[key]) === asStored(String(value)));
      }),
      run: [this.command(`write ${path} ${words.join(' ')}`)],
    };
  }

  /**
   * A policy in the folder of the manifests.
   * @param mount the auth method whose accessor the policy needs
   */
  policy(folder: string, name: string, why: string, mount?: string): Step {
    const file = name === 'kubernetes-vault' ? 'controller' : name;
    const from = join(folder, 'policies', `${file}.hcl`);
    const text = readFileSync(join(ROOT, from), 'utf8');
    const input = (accessor: string) => text.replaceAll(ACCESSOR, accessor.trim());
    const lookUp = mount && this.command(`read -field=accessor sys/auth/${mount}`);
    const fedBy = lookUp ? `sed "s/${ACCESSOR}/$(${lookUp.byHand[0]})/" ${from}` : `cat ${from}`;
    const write = this.command(`policy write ${name} -`, { fedBy, input });
    // A checkout on Windows can have other line ends.
    const lines = (policy: string) => policy.replaceAll('\r\n', '\n').trim();
    return {
      title: `Write the policy ${name}`,
      why,
      isDone: async (kubectl) => {
        const found = await output(kubectl, this.command(`policy read ${name}`));
        return lines(found) === lines(input(lookUp ? await output(kubectl, lookUp) : ''));
      },
      run: lookUp ? [{ ...lookUp, byHand: [] }, write] : [write],
    };
  }
}

/** Vault answers with durations in seconds. */
function asStored(value: string): string {
  const ms = parseGoDuration(value);
  return ms === undefined ? value : String(ms / 1_000);
}
