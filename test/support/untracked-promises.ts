// Loaded before tests on virtual time, which make millions of promises. Node's test runner would follow each of them,
// only to name the test of an unhandled rejection. Such a rejection still fails its file.
import hooks from 'node:async_hooks';

const { createHook } = hooks;
hooks.createHook = (callbacks) => createHook({ ...callbacks, trackPromises: false });
