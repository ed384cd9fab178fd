// Entry point of the process that sets up a sandbox for the services' checks, and runs them in it.
import { messageOf } from '../lib/index.ts';
import { writeStderr } from '../lib/log/index.ts';
import { NodeClock } from '../lib/node/index.ts';
import { commandRunner, spawnWithoutExeca } from '../lib/subprocess/index.ts';
import { serveSandbox } from '../render/preview/index.ts';

serveSandbox(commandRunner(new NodeClock(), spawnWithoutExeca)).catch((error: unknown) => {
  writeStderr(`${messageOf(error)}\n`);
  process.exitCode = 1;
});
