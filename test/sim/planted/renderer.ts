import { isRecord } from '../../../src/lib/text/index.ts';
import { Status_State } from '../../../src/proto/generated/render.ts';
import { Renderer } from '../../../src/render/daemon.ts';
import { KeyGuard } from '../../../src/render/desired/key-guard.ts';
import { FileWriter } from '../../../src/render/disk/file-writer.ts';
import { Journals } from '../../../src/render/disk/journal.ts';
import { StoredRecord } from '../../../src/render/disk/records.ts';
import { Checker } from '../../../src/render/reconcile/commands/checker.ts';
import { FileTransaction } from '../../../src/render/reconcile/file-transaction.ts';
import { GroupObserver } from '../../../src/render/reconcile/group-observer.ts';
import { Pacing } from '../../../src/render/reconcile/pacing.ts';
import { ReloadGroup } from '../../../src/render/reconcile/reload-group.ts';
import { RendererSession } from '../../../src/render/session.ts';
import { encodeReason } from '../../../src/render/status/encode.ts';
import { Waits } from '../../../src/render/status/waits.ts';
import { ServiceObserver } from '../../../src/services/observation/observer.ts';
import { SocketHolders } from '../../../src/services/process/holders.ts';
import type { Service, Services } from '../../../src/services/service.ts';
import { codeOf } from '../renderer/check/status-check.ts';
import type { DepsWrapper } from '../renderer/host.ts';
import { wrap } from '../wrap.ts';
import type { PlantedBug } from './planted-bug.ts';

const OF_RENDERER = { profile: 'renderer', seeds: 500 };
const NOT_RUNNING = encodeReason(
  { code: 'NotRunning', service: 'nginx', detail: '' },
  { dest: '', isDaemon: true },
);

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
      FileTransaction.prototype,
      'swap',
      (swap) =>
        async function (this: FileTransaction, replacements, onSwapped) {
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
      FileTransaction.prototype,
      'swap',
      (swap) =>
        async function (this: FileTransaction, replacements, onSwapped) {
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

/** Replaces `Service.activate`. */
function withActivate(decorate: (activate: Service['activate']) => Service['activate']): DepsWrapper {
  return (deps) => {
    const decorated = new WeakSet<Service>();
    const services: Services = (spec) => {
      const service = deps.services(spec);
      if (!decorated.has(service)) service.activate = decorate(service.activate.bind(service));
      decorated.add(service);
      return service;
    };
    return { ...deps, services };
  };
}

/** The previous files are restored, but the service isn't told. */
const skipReloadAfterRollback: PlantedBug = {
  ...OF_RENDERER,
  name: 'roll back without a reload',
  wrapDeps: withActivate(
    (activate) =>
      async (change, ...rest) =>
        change.purpose === 'rollback'
          ? { status: 'active', reason: '', output: '', notified: false, steps: [] }
          : activate(change, ...rest),
  ),
};

const acceptErrorBeforeReload: PlantedBug = {
  ...OF_RENDERER,
  name: 'take an error before the signal for a reload without proof',
  wrapDeps: withActivate((activate) => async (change, ...rest) => {
    const result = await activate(change, ...rest);
    const hasThrown = result.mayHeal === true && !result.notified;
    return hasThrown ? { ...result, status: 'unverified', notified: true } : result;
  }),
};

const forgetRestart: PlantedBug = {
  ...OF_RENDERER,
  name: 'forget a restart that was interrupted',
  wrapDeps: withActivate(
    (activate) =>
      (change, ...rest) =>
        activate({ ...change, isRestarting: false }, ...rest),
  ),
};

const skipWatchAfterReload: PlantedBug = {
  ...OF_RENDERER,
  name: 'stop watching a service as soon as it has reloaded',
  wrapDeps: (deps) => ({ ...deps, services: (spec) => deps.services({ ...spec, healthyForMs: 0 }) }),
};

/** Without rule 2 of `rules/retries.ts`, a certificate and its key block each other. */
const skipCombinedAttempt: PlantedBug = {
  ...OF_RENDERER,
  name: 'never try failed files together',
  plant: () =>
    wrap(
      Pacing.prototype,
      'onEnded',
      (onEnded) =>
        function (this: Pacing) {
          if (this.retries.isCombinedDue) Object.assign(this.retries, { isCombinedDue: false });
          onEnded.call(this);
        },
    ),
};

const ignoreHealth: PlantedBug = {
  ...OF_RENDERER,
  name: 'ignore the health of a service',
  plant: () => wrap(GroupObserver.prototype, 'lookAtProcess', () => () => Promise.resolve()),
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

/** Adds the warning `NotRunning` to each file of a service that runs. */
const callRunningServiceStopped: PlantedBug = {
  ...OF_RENDERER,
  name: 'call a running service stopped',
  plant: () =>
    wrap(
      RendererSession.prototype,
      'status',
      (status) =>
        async function (this: RendererSession) {
          const response = await status.call(this);
          const resources = response.resources.map((file) => {
            if (file.service === undefined || file.status === undefined || codeOf(file) !== '') return file;
            const warnings = [...file.status.warnings, NOT_RUNNING];
            return { ...file, status: { ...file.status, warnings } };
          });
          return { ...response, resources };
        },
    ),
};

/** The verdict agrees with the empty list of problems, so only the files themselves show the lie. */
const ignoreProblemsOfAllFiles: PlantedBug = {
  ...OF_RENDERER,
  name: "ignore every file's problem in a wait for all files",
  plant: () =>
    wrap(
      RendererSession.prototype,
      'wait',
      (wait) =>
        async function (this: RendererSession, revision, timeoutMs, options, reveal) {
          const response = await wait.call(this, revision, timeoutMs, options, reveal);
          if (options?.includesEarlier !== true || response.timedOut) return response;
          const { findings = [], activation } = response.verdict ?? {};
          const others = findings.filter((finding) => finding !== 'failed');
          const verdict = { state: Status_State.UP_TO_DATE, findings: others, activation };
          return { ...response, problems: [], verdict };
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
      ServiceObserver.prototype,
      'health',
      (health) =>
        async function (this: ServiceObserver, ...args) {
          return { ...(await health.apply(this, args)), generation: undefined };
        },
    ),
};

const followOnlyPidFile: PlantedBug = {
  ...OF_RENDERER,
  name: 'overlook a second instance',
  plant: () => wrap(SocketHolders.prototype, 'findStale', () => async () => undefined),
};

const reloadForEachGeneration: PlantedBug = {
  ...OF_RENDERER,
  name: 'answer a reload by somebody else with another',
  plant: () => {
    const known = new WeakMap<ReloadGroup, string>();
    return wrap(
      ReloadGroup.prototype,
      'findRetries',
      (findRetries) =>
        function (this: ReloadGroup, isAwaited) {
          const [processes, reloadedAt] = [
            this.health?.generation ?? '',
            String(this.managedFiles.reloadedAt),
          ];
          const [before = processes, reloadedBefore] = known.get(this)?.split('@') ?? [];
          known.set(this, `${processes}@${reloadedAt}`);
          if (this.isIdle && processes !== before && reloadedAt === reloadedBefore)
            for (const file of this.managedFiles) this.requestReload(file);
          return findRetries.call(this, isAwaited);
        },
    );
  },
};

/** A service that is stopped gets whatever the keys yield. */
const forgetRejection: PlantedBug = {
  ...OF_RENDERER,
  name: 'forget a rejection at a restart',
  plant: () =>
    wrap(
      StoredRecord.prototype,
      'restore',
      (restore) =>
        function (this: StoredRecord, json) {
          restore.call(this, isRecord(json) ? { ...json, rejection: undefined } : json);
        },
    ),
};

const repairOnStatus: PlantedBug = {
  ...OF_RENDERER,
  name: 'repair edits when asked for the status',
  plant: () =>
    wrap(
      Renderer.prototype,
      'look',
      (look) =>
        async function (this: Renderer, depth) {
          await look.call(this, depth);
          if (depth === 'cached') return;
          if (this.status().resources.some((file) => codeOf(file) === 'Modified')) void this.resync();
        },
    ),
};

/** Each failed verification is taken for an outage. */
const repeatRejectedContent: PlantedBug = {
  ...OF_RENDERER,
  name: 'put rejected content in place again and again',
  plant: () => wrap(Checker.prototype, 'repeat', () => () => Promise.reject(new Error('an outage'))),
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

/** Lets a file be replaced although the guard has found this kind of missing keys. */
function ignoreMissingKeys(name: string, kind: 'vanished' | 'edited'): PlantedBug {
  return {
    ...OF_RENDERER,
    name,
    plant: () =>
      wrap(
        KeyGuard.prototype,
        'checkReplacement',
        (check) =>
          async function (this: KeyGuard, ...args) {
            const reason = await check.apply(this, args);
            return reason?.code === 'KeysMissing' && reason.kind === kind ? undefined : reason;
          },
      ),
  };
}

const refuseNothing: PlantedBug = {
  ...OF_RENDERER,
  name: 'refuse no change',
  plant: () => wrap(Renderer.prototype, 'refusals', () => async () => []),
};

/** The halves of a change that only work together are each refused. */
const refuseEachKeyAlone: PlantedBug = {
  ...OF_RENDERER,
  name: 'look for refusals key by key',
  plant: () =>
    wrap(
      Renderer.prototype,
      'refusals',
      (refusals) =>
        async function (this: Renderer, request, ...rest) {
          const each = request.keys.map((key) => refusals.call(this, { ...request, keys: [key] }, ...rest));
          return (await Promise.all(each)).flat();
        },
    ),
};

const describeFirstKeyOnly: PlantedBug = {
  ...OF_RENDERER,
  name: 'describe only the first key of a change',
  plant: () =>
    wrap(
      Renderer.prototype,
      'describeChange',
      (describeChange) =>
        function (this: Renderer, request, ...rest) {
          return describeChange.call(this, { ...request, keys: request.keys.slice(0, 1) }, ...rest);
        },
    ),
};

export const RENDERER_BUGS: readonly PlantedBug[] = [
  skipJournal,
  endJournalEarly,
  ignoreFailedSwap,
  skipDirectorySync,
  skipReloadAfterRollback,
  acceptErrorBeforeReload,
  forgetRestart,
  skipWatchAfterReload,
  skipCombinedAttempt,
  ignoreHealth,
  hideFailureFromWait,
  callRunningServiceStopped,
  ignoreProblemsOfAllFiles,
  keepStagedFile,
  ignoreGeneration,
  followOnlyPidFile,
  reloadForEachGeneration,
  forgetRejection,
  repairOnStatus,
  repeatRejectedContent,
  trustFoundFile,
  waitForAllFiles,
  refuseNothing,
  refuseEachKeyAlone,
  describeFirstKeyOnly,
  ignoreMissingKeys('empty a file whose keys are lost', 'vanished'),
  ignoreMissingKeys('apply an edit that loses a list', 'edited'),
];
