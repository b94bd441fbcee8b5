/** "With Docker Compose" of docs/how-to/run-locally.md. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { obtained } from '../../../../../tools/servers/obtained.ts';
import { sectionOfManual } from '../../../../support/docs/manual.ts';
import { commandsIn, filesIn } from '../../../../support/docs/markdown.ts';
import { ScratchFolder } from '../../../../support/real/scratch-folder.ts';
import { AS_ROOT, withOwnDocker } from './own-docker.ts';

/** Like most apps, it doesn't run as the developer's user. */
const APP = `FROM scratch
COPY busybox /
USER 65532
CMD ["/busybox", "sh", "-c", "echo got $DB_PASSWORD and $(/busybox cat /var/run/secrets/boostport.com/api-key)"]
`;

test(
  'a container of Compose gets the variable and the file, and is removed without run',
  AS_ROOT,
  async () => {
    const section = (heading: string) => sectionOfManual('how-to/run-locally', heading);
    const guide = section('With Docker Compose');
    const project = new ScratchFolder('compose');
    for (const [name, text] of filesIn(section('Run a command') + guide)) project.write(name, text);
    project.write('Dockerfile', APP);
    cpSync(await obtained('busybox-static', process.env), project.file('busybox'));
    const TYPED = `${commandsIn(guide)}echo "Containers left: $(docker ps --all --quiet | wc -l)"`;
    const printed = await withOwnDocker(
      `'${process.execPath}' '${join(import.meta.dirname, 'as-developer.ts')}' "$TYPED"`,
      { cwd: project.path, env: { ...process.env, TYPED } },
    );
    assert.match(printed, /\| got hunter2 and abc123$/m);
    assert.match(printed, /^Containers left: 0$/m);
  },
);
