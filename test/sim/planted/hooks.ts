import { Backlog } from '../../../src/render/hooks/backlog.ts';
import { CheckpointFile } from '../../../src/render/hooks/checkpoints.ts';
import { HookFeed } from '../../../src/render/hooks/feed.ts';
import { FileGate } from '../../../src/render/hooks/file-gate.ts';
import type { HookBatch } from '../../../src/render/hooks/input.ts';
import { RendererSession } from '../../../src/render/session.ts';
import { RenderProgress } from '../../../src/render/status/progress.ts';
import { wrap } from '../wrap.ts';
import type { PlantedBug } from './planted-bug.ts';

const OF_HOOKS = { profile: 'hooks', seeds: 100 };

const dropFailedRun: PlantedBug = {
  ...OF_HOOKS,
  name: 'drop the changes of a failed run',
  plant: () =>
    wrap(
      Backlog.prototype,
      'rollBack',
      () =>
        function (this: Backlog) {
          this.commit();
        },
    ),
};

const forgetPosition: PlantedBug = {
  ...OF_HOOKS,
  name: 'forget the position of a hook',
  plant: () => wrap(CheckpointFile.prototype, 'save', () => () => Promise.resolve(true)),
};

const ignoreFiles: PlantedBug = {
  ...OF_HOOKS,
  name: 'run a hook before its files',
  plant: () =>
    wrap(
      RenderProgress.prototype,
      'waitForHook',
      () => () => Promise.resolve({ is: 'applied', revision: 0 }),
    ),
};

const resumeWithoutGap: PlantedBug = {
  ...OF_HOOKS,
  name: 'resume a blocked hook without a gap',
  plant: () =>
    wrap(
      FileGate.prototype,
      'add',
      (add) =>
        function (this: FileGate, batch: HookBatch) {
          add.call(this, batch.gap?.cause === 'blocked' ? { ...batch, gap: undefined } : batch);
        },
    ),
};

const waitOnlyForFiles: PlantedBug = {
  ...OF_HOOKS,
  name: 'end a wait with the files, before the hooks have run',
  plant: () =>
    wrap(
      RendererSession.prototype,
      'wait',
      (wait) =>
        function (this: RendererSession, revision, timeoutMs, options) {
          return wait.call(this, revision, timeoutMs, { ...options, skipsHooks: true });
        },
    ),
};

const omitExistingKeys: PlantedBug = {
  ...OF_HOOKS,
  name: 'start a hook with on_start without its keys',
  plant: () => wrap(HookFeed.prototype, 'existingKeys', () => () => []),
};

export const HOOK_BUGS: readonly PlantedBug[] = [
  dropFailedRun,
  forgetPosition,
  ignoreFiles,
  resumeWithoutGap,
  waitOnlyForFiles,
  omitExistingKeys,
];
