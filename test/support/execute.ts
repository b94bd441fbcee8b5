import { type ExecFileOptions, execFile } from 'node:child_process';

export interface Output {
  readonly stdout: string;
  readonly stderr: string;
}

type Options = Pick<ExecFileOptions, 'cwd' | 'env' | 'timeout'> & { readonly input?: string };

/**
 * Runs a command to its end. For one that keeps running, see `Program` and `ServerProcess`.
 * @throws Error that is also its `Output`, and has both streams in its message, unless it exits with 0
 */
export function execute(
  program: string,
  args: readonly string[],
  { input, ...options }: Options = {},
): Promise<Output> {
  return new Promise((resolve, reject) => {
    const unlimited = { ...options, maxBuffer: Number.POSITIVE_INFINITY };
    const child = execFile(program, args, unlimited, (error, stdout, stderr) => {
      if (error === null) resolve({ stdout, stderr });
      else reject(Object.assign(new Error(`${error.message}${stdout}`), { stdout, stderr }));
    });
    // If a program ends without reading its input, its own message says why.
    child.stdin?.once('error', () => undefined).end(input);
  });
}
