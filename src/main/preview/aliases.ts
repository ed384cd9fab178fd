import type { FlagSet } from '../../lib/flags/index.js';
import { type FlagValues, parseFlags, resolveSettings } from '../../lib/flags/index.js';
import type { Config } from '../flags/config.js';
import { plainLog } from '../flags/logs.js';
import { type PreviewLine, RENDER_FLAGS, VALIDATE_FLAGS } from '../flags/preview-flags.js';
import { type Environment, toleratesClosedPipe } from './preview-command.js';
import { render } from './render-command.js';
import { validate } from './validate-command.js';

/**
 * Runs `confetd validate` or `confetd render --diff` for the flags with which confd (`-noop`) and its active fork (the
 * others) check without writing. It takes the parsed configuration, because these flags may also come from the
 * environment or from confd.toml. Returns the exit code: 0, also if a file would change, or 1 if there is an error.
 */
export async function runAlias(config: Config, env: Environment): Promise<number> {
  const { flags } = config;
  toleratesClosedPipe();
  if (flags['check-config'] || flags.validate || flags.preflight) {
    const line = lineOf(config, VALIDATE_FLAGS, {
      'check-dest': flags['check-config'],
      'check-backend': flags.preflight,
      resource: flags.resource,
      mock: flags['mock-data'],
      // The fork runs no check command, so its users validate on hosts that don't have the service.
      'sync-only': true,
    });
    return await validate(line, env);
  }
  const { exitCode, changed } = await render(lineOf(config, RENDER_FLAGS, { diff: true }), env);
  // confd prints no diff, so scripts search its log for this line.
  const log = plainLog(config);
  for (const dest of changed) log.warn({ dest }, `Noop mode enabled. ${dest} will not be modified`);
  return exitCode;
}

/** The command line of a command whose own flags have their defaults, except for `own`. */
function lineOf<Own extends FlagSet>(
  { flags, warnings }: Config,
  known: Own,
  own: Partial<FlagValues<Own>>,
): PreviewLine<Own> {
  const defaults = resolveSettings(known, parseFlags(known, [])).values;
  return { flags, own: { ...defaults, ...own }, words: [], warnings };
}
