import { Checker } from '../../../src/render/engine/commands/checker.js';
import { Reconcile } from '../../../src/render/engine/controller/reconcile.js';
import { ReloadGroup } from '../../../src/render/engine/controller/reload-group.js';
import { Transaction } from '../../../src/render/engine/controller/transaction.js';
import { FileWriter } from '../../../src/render/engine/disk/file-writer.js';
import { Journals } from '../../../src/render/engine/disk/journal.js';
import { Renderer } from '../../../src/render/engine/renderer.js';
import { Waits } from '../../../src/render/engine/status/waits.js';
import { codeOf } from '../renderer/check/answer-check.js';
import { SimulatedService } from '../renderer/service.js';
import { wrap } from '../wrap.js';
import type { PlantedBug } from './planted-bug.js';

const OF_RENDERER = { profile: 'renderer', seeds: 500 };

const skipJournal: PlantedBug = {
  ...OF_RENDERER,
  name: 'swap without a journal',
  plant: () => wrap(Journals.prototype, 'save', () => () => Promise.resolve()),
};

/** The journal is deleted as soon as the files have been swapped. */
const endJournalEarly: PlantedBug = {
  ...OF_RENDERER,
  name: 'delete the journal before the reload',
  plant: () =>
    wrap(
      Transaction.prototype,
      'swap',
      (swap) =>
        async function (this: Transaction, replacements, onSwapped) {
          const failures = await swap.call(this, replacements, onSwapped);
          if (failures.size > 0) return failures;
          await this.end(new Map());
          return failures;
        },
    ),
};

const ignoreFailedSwap: PlantedBug = {
  ...OF_RENDERER,
  name: 'activate after a failed swap',
  plant: () =>
    wrap(
      Transaction.prototype,
      'swap',
      (swap) =>
        async function (this: Transaction, replacements, onSwapped) {
          await swap.call(this, replacements, onSwapped);
          return new Map();
        },
    ),
};

/** A rename is taken for durable. */
const skipDirectorySync: PlantedBug = {
  ...OF_RENDERER,
  name: 'swap without a directory sync',
  plant: () => wrap(FileWriter.prototype, 'sync', () => () => Promise.resolve()),
};

/** The previous files are restored, but the service isn't told. */
const skipReloadAfterRollback: PlantedBug = {
  ...OF_RENDERER,
  name: 'roll back without a reload',
  wrapDeps: (deps) => ({
    ...deps,
    services: (spec) => {
      const service = deps.services(spec);
      return {
        health: () => service.health(),
        prepare: (files) => service.prepare(files),
        apply: async (change, signal) =>
          change.purpose === 'rollback'
            ? { status: 'active', reason: '', output: '', notified: false, steps: [] }
            : service.apply(change, signal),
      };
    },
  }),
};

/** Without rule 2 of `core/batch.ts`, a certificate and its key block each other. */
const skipCombinedAttempt: PlantedBug = {
  ...OF_RENDERER,
  name: 'never try failed files together',
  plant: () =>
    wrap(
      Reconcile.prototype,
      'end',
      (end) =>
        function (this: Reconcile, results, retries) {
          if (retries.isCombinedDue) Object.assign(retries, { isCombinedDue: false });
          return end.call(this, results, retries);
        },
    ),
};

const ignoreHealth: PlantedBug = {
  ...OF_RENDERER,
  name: 'ignore the health of a service',
  plant: () => wrap(ReloadGroup.prototype, 'checkHealth', () => () => Promise.resolve(false)),
};

const hideFailureFromWait: PlantedBug = {
  ...OF_RENDERER,
  name: 'hide a failure from those who wait',
  plant: () =>
    wrap(
      Waits.prototype,
      'wait',
      (wait) =>
        async function (this: Waits, request) {
          return { ...(await wait.call(this, request)), problems: [] };
        },
    ),
};

const keepStagedFile: PlantedBug = {
  ...OF_RENDERER,
  name: 'leave a staged file behind',
  plant: () => wrap(FileWriter.prototype, 'discard', () => () => Promise.resolve()),
};

/** An edit that was loaded and undone leaves no trace but the generation. */
const ignoreGeneration: PlantedBug = {
  ...OF_RENDERER,
  name: "ignore a service's generation",
  plant: () =>
    wrap(
      SimulatedService.prototype,
      'health',
      (health) =>
        async function (this: SimulatedService) {
          return { ...(await health.call(this)), generation: undefined };
        },
    ),
};

const reloadForEachGeneration: PlantedBug = {
  ...OF_RENDERER,
  name: 'answer a reload by somebody else with another',
  plant: () => {
    const known = new WeakMap<ReloadGroup, string>();
    return wrap(
      ReloadGroup.prototype,
      'poll',
      (poll) =>
        function (this: ReloadGroup) {
          const [processes = '', reloadedAt] = this.generation.split('@');
          const [before = processes, reloadedBefore] = known.get(this)?.split('@') ?? [];
          known.set(this, this.generation);
          if (this.isIdle && processes !== before && reloadedAt === reloadedBefore)
            for (const file of this.members) this.requestReload(file);
          return poll.call(this);
        },
    );
  },
};

const repairOnStatus: PlantedBug = {
  ...OF_RENDERER,
  name: 'repair edits when asked for the status',
  plant: () =>
    wrap(
      Renderer.prototype,
      'checkDrift',
      (checkDrift) =>
        async function (this: Renderer) {
          await checkDrift.call(this);
          if (this.status().resources.some((file) => codeOf(file) === 'Modified')) void this.resync();
        },
    ),
};

/** Each failed verification is taken for an outage. */
const repeatRejectedContent: PlantedBug = {
  ...OF_RENDERER,
  name: 'put rejected content in place again and again',
  plant: () => wrap(Checker.prototype, 'repeat', () => () => Promise.resolve(false)),
};

const trustFoundFile: PlantedBug = {
  ...OF_RENDERER,
  name: 'trust a file that an interrupted run has left',
  plant: () =>
    wrap(
      Checker.prototype,
      'checkInPlace',
      () => () => Promise.resolve({ updates: [], failures: new Map() }),
    ),
};

const waitForAllFiles: PlantedBug = {
  ...OF_RENDERER,
  name: 'let a wait include unrelated files',
  plant: () =>
    wrap(
      Waits.prototype,
      'wait',
      (wait) =>
        function (this: Waits, request) {
          return wait.call(this, { ...request, includesEarlier: true });
        },
    ),
};

export const RENDERER_BUGS: readonly PlantedBug[] = [
  skipJournal,
  endJournalEarly,
  ignoreFailedSwap,
  skipDirectorySync,
  skipReloadAfterRollback,
  skipCombinedAttempt,
  ignoreHealth,
  hideFailureFromWait,
  keepStagedFile,
  ignoreGeneration,
  reloadForEachGeneration,
  repairOnStatus,
  repeatRejectedContent,
  trustFoundFile,
  waitForAllFiles,
];
