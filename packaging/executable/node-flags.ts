/**
 * The executable always runs with these, and ignores NODE_OPTIONS, which in a container is meant for another program.
 * Most flags of V8 would make it reject Node's own compiled code: see test/e2e/executable/node-flags.test.ts.
 */
export const NODE_FLAGS = [
  // About node:ffi, which the loader uses.
  '--disable-warning=ExperimentalWarning',
  // These override NODE_USE_ENV_PROXY, NODE_USE_SYSTEM_CA and NODE_PATH, which take effect before any code of ours runs.
  // src/lib/masked-variables.ts deals with the other variables.
  '--no-use-env-proxy',
  '--no-use-system-ca',
  '--no-global-search-paths',
  // V8's threads for compiling and collecting garbage. The default is 4.
  '--v8-pool-size=2',
  // The main thread's heap, in MiB, which V8 would size by the host. src/main/adapters/thread-limits.ts has the other threads'.
  '--max-semi-space-size=8',
  // With a limit of 2,048 or more, V8 lets a heap grow to four times what is alive, and otherwise to twice.
  '--max-old-space-size=2000',
];
