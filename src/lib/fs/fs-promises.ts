// The functions of node:fs/promises that each one-shot run needs. That module also loads readline and the file watchers.
import fs from 'node:fs';
import { promisify } from 'node:util';

export const readdir = promisify(fs.readdir);
export const realpath = promisify(fs.realpath.native);
export const stat = promisify(fs.stat);
