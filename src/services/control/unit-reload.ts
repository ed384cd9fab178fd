// A recipe knows what the reload of a packaged unit does. Steps that an operator has added run only if systemd reloads.
import { basename } from 'node:path';
import { commandText } from '../../lib/subprocess/index.ts';
import type { StartInspector } from '../check/inspector.ts';
import type { UnitSettings } from '../check/unit-settings.ts';
import type { OperatingSystem, OsFiles, ProcessInfo } from '../os/operating-system.ts';
import { findUnit, isRunByUnit } from '../process/systemd.ts';
import type { ReloadCommand, ServiceSpec } from '../types.ts';

const PACKAGE_DIRECTORIES = ['/usr/lib/systemd/system/', '/lib/systemd/system/'];
const MAX_UNIT_BYTES = 1 << 20;
const PLAIN_SIGNAL = /^(?:\S*\/)?kill (?:-s |-)\w+ \$\{?MAINPID\}?$/;

interface UnitReloadTask {
  readonly spec: ServiceSpec;
  readonly os: OperatingSystem;
  readonly inspector: StartInspector;
  readonly signal: AbortSignal;
}

/** Returns the command that reloads `main` through its unit, if that has `ExecReloadPost=` or a changed `ExecReload=`. */
export async function findUnitReload(
  { spec, os, inspector, signal }: UnitReloadTask,
  main: ProcessInfo,
): Promise<ReloadCommand | undefined> {
  const { reload } = spec;
  if (typeof reload !== 'object' || spec.hasOwnReload === true) return undefined;
  if ('command' in reload && /\bsystemctl\b/.test(commandText(reload.command))) return undefined;
  // While systemd doesn't respond, checks fail, but a rollback must still reach the service.
  const settings = await inspector.unit(spec).catch(() => undefined);
  if (settings === undefined || !(await hasChangedReload(settings, os.files))) return undefined;

  const { state, mainPid = main.pid } = (await findUnit(spec, os, signal)) ?? {};
  if (mainPid !== main.pid || (state !== 'active' && state !== 'reloading')) return undefined;
  // A one-shot that the unit itself runs would wait for its own end.
  if (await isRunByUnit(settings.name, os.files)) return undefined;
  // An ordinary job would wait for the start of the units that are ordered before this one, such as confetd's.
  return { command: ['systemctl', 'reload', '--job-mode=ignore-dependencies', '--', settings.name] };
}

async function hasChangedReload(
  { reloadCommands, hasStepsAfterReload, path, dropInPaths }: UnitSettings,
  files: OsFiles,
): Promise<boolean> {
  if (hasStepsAfterReload) return true;
  if (reloadCommands.every((command) => PLAIN_SIGNAL.test(command))) return false;
  for (const dropIn of dropInPaths)
    if (!isPackaged(dropIn) && (await readReloadLines(dropIn, files)) !== '') return true;
  if (isPackaged(path)) return false;
  // `systemctl edit --full` copies the whole unit, whichever line is to be changed.
  const lines = await readReloadLines(path, files);
  const originals = PACKAGE_DIRECTORIES.map((directory) =>
    readReloadLines(directory + basename(path), files),
  );
  return lines === undefined || !(await Promise.all(originals)).includes(lines);
}

/** systemd generates the unit of a package that has only an init script. */
function isPackaged(path: string): boolean {
  return [...PACKAGE_DIRECTORIES, '/run/systemd/generator.late/'].some((directory) =>
    path.startsWith(directory),
  );
}

/** Resolves with undefined if the file can't be read. */
async function readReloadLines(path: string, files: OsFiles): Promise<string | undefined> {
  const file = await files.read(path, MAX_UNIT_BYTES).catch(() => undefined);
  return file && (file.text.replaceAll('\\\n', ' ').match(/^[ \t]*ExecReload[ \t]*=.*/gm) ?? []).join('\n');
}
