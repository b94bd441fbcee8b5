/** A user of `apply`, with real Helm on an API server that has no node. */
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { OpenBao } from '../real/openbao.ts';
import type { Plane } from '../real/plane.ts';
import { findBinary } from '../real/process/binaries.ts';
import { Administrator } from '../setup.ts';
import { type Doctor, findings, withDoctors } from './doctors-kubelet.ts';
import { CHART } from './helm.ts';

/** Without a node, no pod becomes ready. So this Helm skips the chart's test, and doesn't wait, unless it runs the file `instead`. */
const HELM = `#!/bin/bash
echo "$1" >>helm.log
[ "$1" = test ] && exit
if [[ " $* " = *' --wait '* && -e instead ]]; then exec bash instead "$@"; fi
for word; do [ "$word" = --wait ] || words+=("$word"); done
GOGC=400 exec HELM "\${words[@]}"
`;

export class Applier extends Administrator {
  doctor: Doctor = () => findings();
  readonly #plane: Plane;

  constructor(vault: OpenBao, plane: Plane, access: string) {
    super(vault, 'vault', plane.laptop());
    const helm = HELM.replace('HELM', `'${findBinary('helm')}'`);
    writeFileSync(this.folder.file('bin/helm'), helm, { mode: 0o755 });
    symlinkSync(findBinary('kubectl'), this.folder.file('bin/kubectl'));
    symlinkSync(join(CHART, '../..'), this.folder.file('deploy'));
    this.folder.write('access.yaml', access);
    this.#plane = plane;
  }

  override types(commands: string): Promise<string> {
    const work = super.types(commands);
    return commands.includes(' apply ') ? withDoctors(this.#plane, this.doctor, work) : work;
  }

  /**
   * Types commands of the manual, and answers yes. `helm test` needs a node, so Helm only prints that release's hooks.
   * @returns both streams
   * @throws Error with the output, if a command fails
   */
  follows(commands: string): Promise<string> {
    const adapted = commands
      .replace(/^helm test (.*) --logs$/m, 'helm get hooks $1')
      .replace(/^kubernetes-vault apply /m, 'echo y | $&')
      // The shell would go on after a failure before &&.
      .replaceAll(' && ', '\n');
    return this.types(`exec 2>&1\n${adapted}`);
  }

  /** Returns the exit code, both streams, and the commands that Helm got. */
  async applies(flags = '--yes', before = '') {
    this.folder.write('helm.log', '');
    const output = await this.types(
      `${before} kubernetes-vault apply -f access.yaml ${flags} 2>&1 && echo 0 || echo $?`,
    );
    const helm = readFileSync(this.folder.file('helm.log'), 'utf8').split('\n').filter(Boolean);
    return { code: Number(output.trimEnd().split('\n').at(-1)), output, helm };
  }
}
