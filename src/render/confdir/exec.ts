import { givenEnvironment } from '../../lib/index.ts';
import { EXEC_DEFAULTS, type ExecSettings, supervisedSpec } from '../../services/index.ts';
import { environmentReader, readProbe } from './recipes/probe.ts';
import type { Fields } from './toml/fields.ts';
import type { Configuration } from './types.ts';

/**
 * Reads `[exec]`. `command` has the words after `--` on the command line, which take precedence. Returns undefined if
 * there is no command.
 */
export function readExec(fields: Fields, command?: readonly string[]): ExecSettings | undefined {
  const configured = fields.command('command');
  const settings = {
    reloadSignal: readReloadSignal(fields) ?? EXEC_DEFAULTS.reloadSignal,
    killSignal: fields.signal('kill_signal'),
    killTimeoutMs: fields.duration('kill_timeout') ?? EXEC_DEFAULTS.killTimeoutMs,
    splayMs: fields.duration('splay', 'zero') ?? EXEC_DEFAULTS.splayMs,
    healthyForMs: fields.duration('healthy_for', 'zero') ?? EXEC_DEFAULTS.healthyForMs,
    probe: readProbe(fields, environmentReader(givenEnvironment())),
  };
  for (const key of settings.reloadSignal === 'none' ? ['healthy_for', 'probe'] : [])
    if (fields.has(key))
      fields.error(
        key,
        `${key} applies after a reload, but reload_signal = "none" causes none: remove one of them`,
      );
  fields.rejectUnknown();
  const effective = command ?? configured;
  if (effective !== undefined) return { command: effective, ...settings };
  if (!fields.has('command'))
    fields.error('command', 'command is missing: write command = "…" under [exec], or give it after --');
  return undefined;
}

/** Makes the supervised command the service of the files that have neither a `service` nor a `reload_cmd`. */
export function withSupervisedCommand(
  configuration: Configuration,
  exec: ExecSettings | undefined,
): Configuration {
  const own = new Set(
    configuration.resources.filter(({ service, reloadCmd }) => (service ?? reloadCmd) === undefined),
  );
  const timeoutMs = [...own].reduce((longest, { reloadTimeoutMs }) => Math.max(longest, reloadTimeoutMs), 0);
  const service = exec && supervisedSpec(exec, timeoutMs);
  if (exec === undefined || service === undefined) return configuration;
  const resources = configuration.resources.map((resource) =>
    own.has(resource)
      ? { ...resource, service, reloadSplayMs: Math.max(resource.reloadSplayMs, exec.splayMs) }
      : resource,
  );
  return { ...configuration, resources };
}

/** `SIGNULL` is consul-template's name for no signal. */
function readReloadSignal(fields: Fields): ExecSettings['reloadSignal'] {
  const text = fields.string('reload_signal');
  if (text === undefined) return undefined;
  if (text === '') {
    return fields.error(
      'reload_signal',
      'reload_signal is empty: write "none" to leave the command alone, or remove it to restart the command',
    );
  }
  return /^(?:none|SIGNULL)$/i.test(text) ? 'none' : fields.signal('reload_signal');
}
