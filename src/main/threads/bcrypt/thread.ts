// Entry point of the thread that hashes passwords, one at a time.
import { parentPort } from 'node:worker_threads';
import { compareSync, hashSync } from 'bcryptjs';
import type { Bcrypt } from '../../../store/auth/index.ts';
import { lowerPriority } from '../../adapters/thread-limits.ts';
import { Rpc } from '../rpc.ts';

// Only slightly lower, so that clients can still log in on a busy host.
lowerPriority(5);

const bcrypt: Bcrypt = {
  hash: async (password, cost) => hashSync(password, cost),
  matches: async (password, hash) => compareSync(password, hash),
};
if (parentPort !== null) new Rpc(parentPort, bcrypt);
