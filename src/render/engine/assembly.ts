import pLimit from 'p-limit';
import type { RunCommand } from '../../lib/subprocess/index.js';
import type { History, Mirror } from '../backends/index.js';
import type { ReservedDirectory } from '../confdir/index.js';
import { LastAnswers } from '../template/index.js';
import { PemParser } from './certificates/pem.js';
import { Activator } from './commands/activator.js';
import { Checker } from './commands/checker.js';
import { skippingMissingPrograms } from './commands/output.js';
import { Definitions } from './config/definitions.js';
import { Expansion, type KnownItem } from './config/expansion.js';
import type { Templates } from './config/templates.js';
import { Pauses } from './controller/pauses.js';
import type { FileVersion } from './core/record.js';
import type { RenderDeps } from './deps.js';
import { Evaluator } from './desired/evaluator.js';
import { Backups } from './disk/backups.js';
import { FileWriter } from './disk/file-writer.js';
import { Journals } from './disk/journal.js';
import { Locks } from './disk/locks.js';
import { type ReadonlyRecord, Records } from './disk/records.js';
import { StateDirectory } from './disk/state-directory.js';
import type { Definition } from './file/definition.js';
import { ManagedFile } from './file/managed-file.js';
import { DEFAULT_OPTIONS, type Mode, type RenderOptions } from './options.js';
import type { Redactions } from './sensitive/redactions.js';
import { Sensitivity } from './sensitive/sensitivity.js';
import { Reporter, type ReporterDeps } from './status/reporter.js';

/** Maximum number of commands of each kind that run at the same time. No reload waits for other groups' checks. */
const MAX_COMMANDS = 64;

export interface AssemblySettings extends Pick<ReporterDeps, 'onEvent' | 'onActivity'> {
  readonly mode: Mode;
  readonly options: Partial<RenderOptions> | undefined;
  readonly templates: Templates;
  /** Undefined if nothing outlives the process. */
  readonly stateDirectory: string | undefined;
  /** Directories where no file may be whose name comes from a key. */
  readonly reserved: readonly ReservedDirectory[];
  /** The current keys, and earlier revisions if the source can be asked for them. */
  readonly mirror: Mirror;
  readonly history?: History | undefined;
  /** The keys that conf.d registers. */
  readonly registeredKeys?: () => ReadonlySet<string>;
  /** Undefined if nobody can ask for what was redacted. */
  readonly redactions?: Redactions;
  /** Ends lookups, checks and verify commands, and prevents further swaps. */
  readonly stopping: AbortSignal;
  /** Ends running reloads too. The same as `stopping` by default. */
  readonly stopped?: AbortSignal;
}

export type Assembly = ReturnType<typeof assemble>;

/** Creates the parts that a daemon, a one-shot run and a preview have in common. Each declares what it uses of them. */
export function assemble(deps: RenderDeps, settings: AssemblySettings) {
  const { files, clock, random, log, accounts, services, slots } = deps;
  const {
    mode,
    templates,
    stateDirectory,
    mirror,
    history,
    stopping,
    stopped = stopping,
    onEvent,
    onActivity,
  } = settings;
  const options = { ...DEFAULT_OPTIONS, ...settings.options };

  const sensitivity = new Sensitivity(deps.isWorldReadable, settings.redactions);
  const reporter = new Reporter({ clock, log, sensitivity, mode, options, onEvent, onActivity });

  const locks = new Locks({
    host: mode === 'preview' ? undefined : deps.createLocks?.(log),
    clock,
    random,
    log,
  });
  const directory = new StateDirectory(files, stateDirectory, log);
  const records = new Records({ directory, clock, log });
  const pauses = new Pauses({ directory, clock, log });
  const backups = new Backups(files, stateDirectory, deps.makeTemporaryDirectory);
  const writer = new FileWriter({ files, backups, stateDirectory, random, log });
  const journals = new Journals(directory, writer, log);

  const limited = (run: RunCommand): RunCommand => {
    const limit = pLimit(MAX_COMMANDS);
    return (...command) => limit(() => run(...command));
  };
  const check = options.skipsUnavailable ? skippingMissingPrograms(deps.run) : deps.run;
  const commandDeps = { clock, log, sensitivity, reporter, services, stopping };
  const checker = new Checker({ ...commandDeps, runCheck: limited(check), runVerify: limited(check) });
  const activator = new Activator({ ...commandDeps, run: limited(deps.run), stopped });
  const hasStateDirectory = stateDirectory !== undefined;
  const evaluator = new Evaluator({
    files,
    accounts,
    clock,
    log,
    pauses,
    sensitivity,
    reporter,
    mode,
    options,
    hasStateDirectory,
  });

  const definitions = new Definitions({
    templates,
    records,
    backups,
    sensitivity,
    clock,
    log,
    emit: (event) => reporter.emit(event),
  });
  const expansion = new Expansion(
    { files, mirror, knownItems: () => knownItems(records, journals) },
    settings.reserved,
  );
  const pemParser = new PemParser(clock);
  const fileDeps = {
    ...deps,
    sensitivity,
    pemParser,
    lastAnswers: new LastAnswers(),
    history,
    stopping,
    distrustsEmptyStore: mode === 'daemon' || (mode === 'preview' && hasStateDirectory),
    acceptsSource: options.acceptSource,
    registeredKeys: settings.registeredKeys ?? (() => new Set<string>()),
    onRendered: (durationMs: number) => reporter.meters.observe('render', durationMs),
  };
  const createFile = (
    definition: Definition,
    record: ReadonlyRecord = records.of(definition.resource.dest),
  ): ManagedFile => new ManagedFile(definition, record, fileDeps);

  return {
    ...{ files, accounts, clock, random, log, slots, history, mode, options, stopping },
    ...{ sensitivity, reporter, locks, directory, records, journals, pauses, backups, writer },
    ...{ checker, activator, evaluator, definitions, expansion, createFile, services, pemParser },
  };
}

async function knownItems(records: Records, journals: Journals): Promise<readonly KnownItem[]> {
  const recorded = (await records.ofItems()).map(({ dest, value }) => ({
    dest,
    item: value.item,
    scope: scopeOfFile(value.applied),
    isUnfinished: value.loaded?.is === 'Outdated',
  }));
  const begun = journals.entries.map(({ dest, item, before, after }) => ({
    dest,
    item,
    scope: scopeOfFile(after) ?? scopeOfFile(before),
    isUnfinished: true,
  }));
  return [...recorded, ...begun].flatMap(({ item, ...known }) =>
    item === undefined ? [] : { ...known, item },
  );
}

/** The scope of a removal isn't that of the file which the item had. */
function scopeOfFile(version: FileVersion | undefined): string | undefined {
  return version?.sha256 === '' ? undefined : version?.scope;
}
