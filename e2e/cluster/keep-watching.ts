import { spawn } from 'node:child_process';

/** Keeps a watch from spinning while the API server is down. */
const RESTART_DELAY_MS = 250;

/**
 * Runs a command such as `kubectl get --watch`, and starts it again whenever it exits. The API server ends each watch after
 * 30 to 60 minutes, or when it restarts.
 * @param onChange called for any output, and at each start, because a new watch doesn't report what was deleted before it
 */
export function keepWatching(
  program: string,
  args: readonly string[],
  onChange: () => void,
): Disposable {
  let stop: () => void;
  const start = () => {
    const watch = spawn(program, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    watch.stdout.on('data', onChange);
    watch.once('close', restartSoon);
    stop = () => {
      watch.off('close', restartSoon);
      watch.stdout.destroy();
      watch.kill();
    };
    onChange();
  };
  const restartSoon = () => {
    const timer = setTimeout(start, RESTART_DELAY_MS);
    stop = () => clearTimeout(timer);
  };
  start();
  return { [Symbol.dispose]: () => stop() };
}
