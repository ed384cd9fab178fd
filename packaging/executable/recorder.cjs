// Preloaded while train.mjs runs the loader in an ordinary Node.js. It serves the assets from the files that sea.json names,
// and saves the compiled code of each script to its asset, including the functions that have run.
const { randomUUID } = require('node:crypto');
const events = require('node:events');
const { readFileSync, renameSync, statSync, writeFileSync } = require('node:fs');
const paths = require('node:path');
const sea = require('node:sea');
const vm = require('node:vm');
const threads = require('node:worker_threads');

const { assets } = JSON.parse(readFileSync(process.env.SEA_CONFIG, 'utf8'));
const getAsset = (name) => new Uint8Array(readFileSync(assets[name])).buffer;
Object.assign(sea, {
  isSea: () => true,
  getAsset,
  getRawAsset: getAsset,
  getAssetKeys: () => Object.keys(assets),
});

/** The loader's scripts, by the files of their caches. Each starts from the saved code, which so grows with each run. */
const scripts = new Map();
vm.Script = class extends vm.Script {
  constructor(source, options) {
    super(source, options);
    if (options?.cachedData) scripts.set(assets[`dist/main/${paths.basename(options.filename)}.cache`], this);
  }
};

function save() {
  for (const [cache, script] of scripts) {
    const code = script.createCachedData();
    // Another thread or process may have run more of it.
    if (statSync(cache).size >= code.length) continue;
    const unfinished = `${cache}.${randomUUID()}`;
    writeFileSync(unfinished, code);
    renameSync(unfinished, cache);
  }
}

process.on('exit', save);

// A thread that is terminated gets no event, so it is asked to save first. Saving at an interval instead would leave
// a busy machine no time for anything else.
const channelOf = (id) => new BroadcastChannel(`save-${id}`);
if (!threads.isMainThread) {
  const channel = channelOf(threads.threadId).unref();
  channel.onmessage = () => {
    save();
    channel.postMessage('saved');
  };
}
threads.Worker = class extends threads.Worker {
  async terminate() {
    // It is -1 once the thread has ended.
    if (this.threadId !== -1) {
      const channel = channelOf(this.threadId);
      channel.postMessage('save');
      await Promise.race([events.once(channel, 'message'), events.once(this, 'exit')]);
      channel.close();
    }
    return super.terminate();
  }
};
