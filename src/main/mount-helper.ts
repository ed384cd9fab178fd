// Entry point of the process that accesses a mount that may hang. It isn't a thread, because a process can't exit while
// one of its threads is stuck in a system call.

import { REAL_PATH, serveOperations } from '../lib/fs/index.js';
import { NodeClock } from '../lib/node/index.js';
import { fileOperations, IDENTIFY, NodeRenderFiles, WORLD_READABLE } from '../render/index.js';

serveOperations((log) => [
  ...Object.values(fileOperations(new NodeRenderFiles(new NodeClock(), log))),
  WORLD_READABLE,
  IDENTIFY,
  REAL_PATH,
]);
