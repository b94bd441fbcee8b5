/** A real Git repository behind Git's own HTTP backend, for Flux and Argo CD. */

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { execute } from '../../test/support/execute.ts';
import { freePort } from '../../test/support/real/process/free-port.ts';
import { replaceFile, ScratchFolder } from '../../test/support/real/scratch-folder.ts';

/** The text of each file, by its path in the repository. */
export type Files = Readonly<Record<string, string>>;

export interface GitServer extends AsyncDisposable {
  /** The repository, whose only branch is `main`. Anyone may read it. */
  readonly url: string;
  /** Writes these files, removes those that are `undefined`, keeps the others, and returns the commit's hash. */
  commit(changes: Readonly<Record<string, string | undefined>>): Promise<string>;
  /** Reverts the last commit, and returns the new commit's hash. */
  revert(): Promise<string>;
}

/** Starts it on the first node's loopback address, with an empty repository. */
export async function startGitServer(): Promise<GitServer> {
  const folder = new ScratchFolder('git');
  const repository = folder.file('cluster.git');
  // The developer's own settings, such as signed commits, must have no effect.
  const env = { PATH: process.env['PATH'], HOME: folder.path, GIT_CONFIG_NOSYSTEM: '1' };
  folder.write('.gitconfig', '[user]\nname = Platform team\nemail = platform@git.example\n');
  await execute('git', ['init', '--initial-branch=main', repository], { env });
  const git = async (...args: string[]) =>
    (await execute('git', args, { cwd: repository, env })).stdout.trim();

  const port = await freePort();
  const server = createServer((request, response) =>
    serve(request, response, { ...env, GIT_PROJECT_ROOT: folder.path }),
  );
  await once(server.listen(port, '127.0.0.1').unref(), 'listening');
  return {
    url: `http://127.0.0.1:${port}/cluster.git`,
    async commit(changes) {
      for (const [path, text] of Object.entries(changes)) {
        if (text === undefined) rmSync(join(repository, path), { recursive: true });
        else replaceFile(join(repository, path), text);
      }
      await git('add', '--all');
      await git('commit', '--message=Change the cluster');
      return await git('rev-parse', 'HEAD');
    },
    async revert() {
      await git('revert', '--no-edit', 'HEAD');
      return await git('rev-parse', 'HEAD');
    },
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await server[Symbol.asyncDispose]();
      folder.remove();
    },
  };
}

/** The backend is a CGI program: it takes the request from variables and its input, and prints headers and a body. */
function serve(request: IncomingMessage, response: ServerResponse, base: NodeJS.ProcessEnv): void {
  const [path, query] = String(request.url).split('?');
  const env = {
    ...base,
    GIT_HTTP_EXPORT_ALL: '1',
    REQUEST_METHOD: request.method,
    PATH_INFO: path,
    QUERY_STRING: query,
    CONTENT_TYPE: request.headers['content-type'],
    HTTP_CONTENT_ENCODING: request.headers['content-encoding'],
  };
  const options = { env, encoding: 'buffer', maxBuffer: Number.POSITIVE_INFINITY } as const;
  const backend = execFile('git', ['http-backend'], options, (_, output, complaint) => {
    const end = output.indexOf('\r\n\r\n');
    if (end < 0) return void response.writeHead(500).end(complaint);
    const lines = output.subarray(0, end).toString().split('\r\n');
    const { Status = '200', ...headers } = Object.fromEntries(lines.map((one) => one.split(': ')));
    response.writeHead(Number.parseInt(Status, 10), headers).end(output.subarray(end + 4));
  });
  // The backend ends without reading its input when it refuses a request.
  if (backend.stdin) request.pipe(backend.stdin.once('error', () => undefined));
}
