// Preloaded while train.ts runs the loader in an ordinary Node.js. It serves the assets from the files that sea.json names,
// and saves the compiled code of each script to its asset, including the functions that have run.
import { randomUUID } from 'node:crypto';
import events from 'node:events';
import { readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import paths from 'node:path';
import sea from 'node:sea';
import vm from 'node:vm';
import threads from 'node:worker_threads';

const { assets } = JSON.parse(readFileSync(process.env.SEA_CONFIG ?? '', 'utf8'));
const getAsset = (name: string) => new Uint8Array(readFileSync(assets[name])).buffer;
Object.assign(sea, {
  isSea: () => true,
  getAsset,
  getRawAsset: getAsset,
  getAssetKeys: () => Object.keys(assets),
});

/** The loader's scripts, by the files of their caches. Each starts from the saved code, which so grows with each run. */
const scripts = new Map<string, vm.Script>();
vm.Script = class extends vm.Script {
  constructor(source: string, options?: vm.ScriptOptions) {
    super(source, options);
    if (options?.cachedData)
      scripts.set(assets[`dist/main/${paths.basename(options.filename ?? '')}.cache`], this);
  }
};

function save(): void {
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
const channelOf = (id: number) => new BroadcastChannel(`save-${id}`);
if (!threads.isMainThread) {
  const channel = channelOf(threads.threadId).unref();
  channel.onmessage = () => {
    save();
    channel.postMessage('saved');
  };
}
threads.Worker = class extends threads.Worker {
  override async terminate() {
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
