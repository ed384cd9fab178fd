import { parentPort } from 'node:worker_threads';
import { compareSync, hashSync } from 'bcryptjs';
import type { Bcrypt } from '../../store/auth/index.js';
import { lowerPriority } from '../lower-priority.js';
import { Calls } from '../rendering/calls.js';

// A worker thread that hashes passwords, one after another. A busy host still lets clients log in.
lowerPriority(5);

const bcrypt: Bcrypt = {
  hash: async (password, cost) => hashSync(password, cost),
  matches: async (password, hash) => compareSync(password, hash),
};
if (parentPort !== null) new Calls(parentPort, bcrypt);
