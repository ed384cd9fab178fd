// Reports the memory that each thread of a daemon still uses after garbage collection, to whoever connects to
// memory.sock in the daemon's working directory. The executable accepts no flags of Node.js and opens no inspector, so
// this file is installed as a template helper, which runs in the renderer's thread.
const { Session } = require('node:inspector/promises');
const { createServer } = require('node:net');

/** Runs in the thread that it measures. Compiled code is left out, because V8 goes on optimizing for a long time. */
function usedBytes() {
  const spaces = process.getBuiltinModule('node:v8').getHeapSpaceStatistics();
  return spaces
    .filter((space) => !/code|trusted/.test(space.space_name))
    .reduce((sum, space) => sum + space.space_used_size, process.memoryUsage().external);
}

async function measure(connect) {
  const session = new Session();
  connect(session);
  await session.post('HeapProfiler.collectGarbage');
  const { result } = await session.post('Runtime.evaluate', { expression: `(${usedBytes.toString()})()` });
  session.disconnect();
  return result.value;
}

async function report(socket) {
  const store = await measure((session) => session.connectToMainThread());
  const renderer = await measure((session) => session.connect());
  socket.end(JSON.stringify({ store, renderer }));
}

// The daemon may run this file again when it reloads its templates.
globalThis.memoryProbe ??= createServer((socket) => void report(socket)).listen('memory.sock');

// A file of helpers has to export a function.
exports.unused = () => '';
