// Entry point of the process that sets up a sandbox for the services' checks, and runs them in it.
import { messageOf } from '../lib/index.js';
import { writeStderr } from '../lib/log/index.js';
import { NodeClock } from '../lib/node/index.js';
import { commandRunner } from '../lib/subprocess/index.js';
import { serveSandbox } from '../render/preview/index.js';

serveSandbox(commandRunner(new NodeClock())).catch((error: unknown) => {
  writeStderr(`${messageOf(error)}\n`);
  process.exitCode = 1;
});
