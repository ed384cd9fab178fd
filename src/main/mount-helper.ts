// Entry point of the process that accesses a mount that may hang. It isn't a thread, because a process can't exit while
// one of its threads is stuck in a system call.

import { REAL_PATH, serveOperations } from '../lib/fs/index.ts';
import { NodeClock } from '../lib/node/index.ts';
import { fileOperations, IDENTIFY, NodeRenderFiles, WORLD_READABLE } from '../render/index.ts';

serveOperations((log) => [
  ...Object.values(fileOperations(new NodeRenderFiles(new NodeClock(), log))),
  WORLD_READABLE,
  IDENTIFY,
  REAL_PATH,
]);
