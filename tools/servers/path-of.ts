/** Prints the path of a server for the Makefile, after obtain.ts has obtained it. Usage: path-of.ts SERVER */
import { cachedPath, pathFromEnvironment } from './cache.ts';
import type { Server } from './server.ts';
import { servers } from './table.ts';

const [name = ''] = process.argv.slice(2);
const server = new Map<string, Server>(Object.entries(servers)).get(name);
if (server === undefined) throw new Error(`there is no server ${name}`);
console.log(pathFromEnvironment(server, process.env) ?? cachedPath(server, process.env));
