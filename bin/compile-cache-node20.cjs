// A stand-in for module.enableCompileCache, for the program's own files (*.cjs). Delete it when support for Node.js 20
// ends.
const { existsSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } = require('node:fs');
const Module = require('node:module');
const paths = require('node:path');
const { Script } = require('node:vm');
const { crc32 } = require('node:zlib');

/**
 * Cache file names don't depend on where the package is installed, so the cache doesn't grow with each installation.
 */
const ROOT = paths.dirname(__dirname);
const BUNDLE = `${ROOT}/dist/main`;

exports.enable = (directory) => {
  // Node.js 20 finds no source maps for such files.
  if (process.env.NODE_DISABLE_COMPILE_CACHE || process.sourceMapsEnabled) return;
  // Without /proc, Node.js doesn't know its own file.
  if (!paths.isAbsolute(process.execPath)) return;
  // Cached code crashes any other build of Node.js, and V8 checks only its own version.
  const { size, mtimeMs } = statSync(process.execPath);
  const runtime = crc32([process.execPath, process.version, size, mtimeMs].join());
  const compiled = [];

  require.extensions['.cjs'] = (module, filename) => {
    const source = readFileSync(filename);
    // Packages have files with the same name.
    const isBundled = module.path === BUNDLE;
    const name = isBundled ? filename.slice(ROOT.length + 1) : paths.relative(ROOT, filename);
    const path = `${directory}/${name.replaceAll('/', '-')}`;
    const sum = crc32(source, runtime);
    const wrapped = `(function (exports, require, module, __filename, __dirname) {${source.toString()}\n})`;
    const script = new Script(wrapped, { filename, cachedData: read(path, sum) });
    if (script.cachedDataRejected !== false) compiled.push({ path, sum, script });
    const { exports } = module;
    const run = script.runInThisContext();
    const load = isBundled ? (id) => module.require(id) : Module.createRequire(filename);
    run.call(exports, exports, load, module, filename, module.path);
  };
  // The files of the bundle name each other exactly. Node's search for one would take longer than loading it.
  const search = Module._resolveFilename;
  Module._resolveFilename = (id, parent, ...rest) =>
    parent?.path === BUNDLE && id.startsWith('./') ? BUNDLE + id.slice(1) : search(id, parent, ...rest);
  // By then, V8 has also compiled the functions that a run calls.
  process.once('exit', () => compiled.forEach(write));
};

/** A cache file contains the compiled code and a checksum over the runtime, the source and that code. */
function checksum(sum, code) {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(crc32(code, sum));
  return bytes;
}

function read(path, sum) {
  try {
    const bytes = readFileSync(path);
    const code = bytes.subarray(0, -4);
    return checksum(sum, code).equals(bytes.subarray(-4)) ? code : undefined;
  } catch {
    return undefined;
  }
}

function write({ path, sum, script }) {
  const code = script.createCachedData();
  const unfinished = `${path}.${process.pid}`;
  try {
    writeFileSync(unfinished, Buffer.concat([code, checksum(sum, code)]));
    renameSync(unfinished, path); // Another process may write the same file.
  } catch {
    // The disk is full, for example, or the process has switched to an account that can't reach the cache.
    if (existsSync(unfinished)) rmSync(unfinished, { force: true });
  }
}
