import sonicBoom from 'sonic-boom';
import { codeOf } from '../base/errors.ts';

/** Writes synchronously, so that no line is lost when the process exits. A reader that leaves ends only the log. */
export function standardOutput(): (line: string) => void {
  const output = new sonicBoom.SonicBoom({ fd: 1, sync: true });
  let hasReader = true;
  output.on('error', (error) => {
    if (codeOf(error) !== 'EPIPE') throw error;
    hasReader = false;
  });
  return (line) => {
    if (hasReader) output.write(line);
  };
}
