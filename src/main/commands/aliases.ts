import { type Config, type PreviewCommandLine, RENDER_FLAGS, VALIDATE_FLAGS } from '../../config/index.ts';
import { type FlagSet, type FlagValues, parseFlags, resolveSettings } from '../../lib/flags/index.ts';
import { ignoreClosedPipes } from '../../lib/log/index.ts';
import { commandLog } from './log.ts';
import { runRender } from './render.ts';
import { runValidate } from './validate.ts';

/**
 * Runs `confetd validate` or `confetd render --diff` for the flags with which confd (`-noop`) and its fork
 * abtreece/confd (`--diff`, `--validate`, `--check-config`, `--preflight`) check without writing. It takes the parsed
 * configuration, because these flags may also come from confd.toml. Returns the exit code: 0,
 * also if a file would change, or 1 if there is an error.
 */
export async function runAlias(config: Config, env: NodeJS.ProcessEnv): Promise<number> {
  const { flags } = config;
  ignoreClosedPipes();
  if (flags['check-config'] || flags.validate || flags.preflight) {
    const commandLine = toCommandLine(config, VALIDATE_FLAGS, {
      'check-dest': flags['check-config'],
      'check-backend': flags.preflight,
      resource: flags.resource,
      mock: flags['mock-data'],
      // The fork runs no check command, so its users validate on hosts that don't have the service.
      'sync-only': true,
    });
    return await runValidate(commandLine, env);
  }
  const { exitCode, changed } = await runRender(toCommandLine(config, RENDER_FLAGS, { diff: true }), env);
  // confd prints no diff, so scripts search its log for this line.
  const log = await commandLog(config);
  for (const dest of changed) log.warn({ dest }, `Noop mode enabled. ${dest} will not be modified`);
  return exitCode;
}

/** Builds the command line of the command that an alias stands for. Its flags have their defaults, except for `overrides`. */
function toCommandLine<Flags extends FlagSet>(
  { flags, credentials, warnings }: Config,
  flagSet: Flags,
  overrides: Partial<FlagValues<Flags>>,
): PreviewCommandLine<Flags> {
  const defaults = resolveSettings(flagSet, parseFlags(flagSet, [])).values;
  return { flags, commandFlags: { ...defaults, ...overrides }, args: [], credentials, warnings };
}
