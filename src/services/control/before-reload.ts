import type { CommandOptions, CommandSpec } from '../../lib/subprocess/index.ts';
import type { OperatingSystem } from '../os/operating-system.ts';

/** The seconds may come from a key, and the service gets no other change while its reload runs. */
const MAX_EXTRA_MS = 24 * 3_600_000;

/**
 * Runs a recipe's `before_reload_cmd`, whose last line of output is `SECONDS NOTES`: how much longer than usual the reload
 * may take, and what a rollback has to know of the service as it is now. If the command fails, the reload goes ahead
 * without either, and reports what is wrong with the service.
 */
export async function runBeforeReload(
  command: CommandSpec,
  options: CommandOptions,
  os: Pick<OperatingSystem, 'run'>,
): Promise<{ readonly extraMs: number; readonly notes: string }> {
  const { ok, output } = await os.run(command, options);
  const line = ok ? output.trimEnd().split('\n').at(-1) : undefined;
  const [, seconds = '0', notes = ''] = /^(\d+)(?: (.*))?$/.exec(line ?? '') ?? [];
  return { extraMs: Math.min(Number(seconds) * 1_000, MAX_EXTRA_MS), notes };
}
