import { dirname } from 'node:path/posix';

/** Small enough that the tests of one folder can use several cores. */
const MAX_FILES = 8;

/**
 * Divides test files into groups, each of which runs in one process. Most files take longer to load than to run, and
 * those of one folder load the same modules.
 */
export function groupsOf(tests: readonly string[]): string[][] {
  const partOf = (test: string) => dirname(test).split('/').slice(0, 4).join('/');
  return [...Map.groupBy(tests, partOf).values()].flatMap((files) => {
    const count = Math.ceil(files.length / MAX_FILES);
    return [...Map.groupBy(files, (_, index) => index % count).values()];
  });
}
