import type { HaproxyStrategy } from '../../../../../src/render/service/haproxy/strategy.js';
import type { ProcessInfo } from '../../../../../src/render/service/host.js';
import type { FileChange } from '../../../../../src/render/service/types.js';

const forever = new AbortController().signal;

/** Plans an update and runs it. Resolves with undefined if there is none, and no reason for that. */
export async function runUpdate(strategy: HaproxyStrategy, files: readonly FileChange[], main: ProcessInfo) {
  const { update, reloadCause } = await strategy.planUpdate(files, main, forever);
  return reloadCause === undefined
    ? update?.run(forever)
    : { ok: false, text: `it takes a reload: ${reloadCause}` };
}

export async function expectsUpdate(
  strategy: HaproxyStrategy,
  files: readonly FileChange[],
  main: ProcessInfo,
) {
  return (await strategy.planUpdate(files, main, forever)).update?.isLikelyToFail === false;
}
