import { mkdtempSync } from 'node:fs';
import type { ScratchFolder } from '../../test/support/real/scratch-folder.ts';
import { podSource } from './pods.ts';
import { type Receiver, startReceiver } from './receiver.ts';
import { type Rig, startRig } from './rig.ts';

export type Lab = ReturnType<typeof createLab>;

/** What scenarios have in common; disposing ends the receiver. */
export function createLab(initPort: number, scratch: ScratchFolder) {
  const undo = new AsyncDisposableStack();
  let receiver: Promise<Receiver> | undefined;
  const nextPod = podSource();
  const versions = new Map<string, string>();
  const noteVersions = (noted: Rig['versions']) => {
    for (const [server, version] of noted) versions.set(server, version);
  };
  return {
    initPort,
    /** Of the servers that were started, for the report. */
    versions,
    noteVersions,
    /** Takes the pushes to all pods; it listens from the first call on. */
    receiver(): Promise<Receiver> {
      receiver ??= startReceiver(initPort).then((started) => undo.use(started));
      return receiver;
    },
    /** A new, empty folder that is removed at the end. */
    folder: () => mkdtempSync(scratch.file('run-')),
    /** New pods, which do not exist on the API server yet. */
    pods: (count: number) => Array.from({ length: count }, nextPod),
    /** Fresh servers, without a pod. */
    async startRig(): Promise<Rig> {
      const rig = await startRig({ initPort });
      noteVersions(rig.versions);
      return rig;
    },
    [Symbol.asyncDispose]: () => undo.disposeAsync(),
  };
}
