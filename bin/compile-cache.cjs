// Keeps compiled code for the next start, which would spend half of its time on compiling. NODE_DISABLE_COMPILE_CACHE=1
// turns this off.
const { mkdirSync, statSync } = require('node:fs');
const { enableCompileCache } = require('node:module');
const { homedir } = require('node:os');

/** Whether another user could plant code there that this user would run. */
function isOpen(path) {
  const { uid, mode } = statSync(path);
  return uid !== process.geteuid() || (mode & 0o022) !== 0;
}

/**
 * The cache directory. Undefined if none is safe: there is no home directory, or it belongs to the user who ran sudo.
 */
function privateDirectory() {
  const { XDG_CACHE_HOME: given } = process.env;
  const home = given || homedir();
  const directory = `${given || `${home}/.cache`}/confetd`;
  try {
    if (isOpen(home)) return undefined;
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    return isOpen(directory) ? undefined : directory;
  } catch {
    return undefined;
  }
}

const directory = privateDirectory();
if (directory !== undefined) enableCompileCache(directory);
