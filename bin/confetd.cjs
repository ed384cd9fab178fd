#!/usr/bin/env node
require('./check-installation.cjs');
// Without a handler SIGUSR1 opens Node's inspector, which lets any local user run code in this process. To debug, start
// it with NODE_OPTIONS=--inspect.
process.on('SIGUSR1', () => {});
require('./compile-cache.cjs');
void require('../dist/main/confetd.cjs').main();
