#!/usr/bin/env node
require('./check-node.cjs');
// Without a handler SIGUSR1 opens Node's inspector, which lets any local user run code in this process. To debug, start
// it with NODE_OPTIONS=--inspect.
process.on('SIGUSR1', () => {});
// With libuv's default of four threads, a hash or a DNS lookup could delay fdatasync for milliseconds. libuv reads the
// size when the pool gets its first task, which must happen here: then the variable is removed, or templates and
// commands would see it.
if (process.env.UV_THREADPOOL_SIZE === undefined) {
  process.env.UV_THREADPOOL_SIZE = '16';
  require('node:fs').access('/', () => {});
  delete process.env.UV_THREADPOOL_SIZE;
}
require('./compile-cache.cjs');
void require('../dist/main/confetd.cjs').main();
