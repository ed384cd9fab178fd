import { EXEC_DEFAULTS, type ExecSettings } from '../service/index.js';
import type { Fields } from './toml/fields.js';

/**
 * Reads `[exec]`. `command` has the words after `--` on the command line, which take precedence. Returns undefined if
 * there is no command.
 */
export function readExec(fields: Fields, command?: readonly string[]): ExecSettings | undefined {
  const configured = fields.command('command');
  const settings = {
    reloadSignal: fields.signal('reload_signal') ?? EXEC_DEFAULTS.reloadSignal,
    killSignal: fields.signal('kill_signal') ?? EXEC_DEFAULTS.killSignal,
    killTimeoutMs: fields.duration('kill_timeout') ?? EXEC_DEFAULTS.killTimeoutMs,
    splayMs: fields.duration('splay', 'zero') ?? EXEC_DEFAULTS.splayMs,
  };
  fields.rejectUnknown();
  const effective = command ?? configured;
  if (effective !== undefined) return { command: effective, ...settings };
  if (!fields.has('command'))
    fields.error('command', 'command is missing: write command = "…" under [exec], or give it after --');
  return undefined;
}
