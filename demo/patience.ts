/** How long the demo waits for a step. Most take a second, but many times that on a busy machine. */
export const PATIENCE_MS = 120_000;
