import { hasPlaceholder, unsupportedAction } from '../../lib/subprocess/index.ts';
import { readService, type ServiceContext } from './recipes/service.ts';
import type { ServiceDeclaration } from './recipes/types.ts';
import { FILE, RELOAD, ROLLOUT, WAIT } from './settings/declarations.ts';
import { readAll, type Setting } from './settings/setting.ts';
import { type Fields, MAX_DURATION_MS } from './toml/fields.ts';
import type { ReloadSettings, ResourceDefaults, Rollout, Wait } from './types.ts';

/** Settings for what happens after one destination file, or all files of a group, have been swapped into place. */
export interface ReloadConfig extends Omit<ReloadSettings, 'service'> {
  /** Undefined if there is no `service`. */
  readonly declaration: ServiceDeclaration | undefined;
}

/** The defaults that apply if no flag sets others. */
export const BUILT_IN_DEFAULTS: ResourceDefaults = {
  renderTimeoutMs: FILE.renderTimeoutMs.default,
  maxOutputBytes: FILE.maxOutputBytes.default,
  checkTimeoutMs: FILE.checkTimeoutMs.default,
  reloadTimeoutMs: RELOAD.reloadTimeoutMs.default,
  wait: undefined,
};

export interface ReloadContext extends ServiceContext {
  /** Defaults for settings that a resource doesn't have. */
  readonly defaults: ResourceDefaults;
}

export function readReloadConfig(fields: Fields, context: ReloadContext): ReloadConfig {
  const { defaults } = context;
  const reloadCmd = RELOAD.reloadCmd.read(fields);
  // This is no error, because only the fork of confd evaluates such actions. In confd itself, they are for the command.
  const action = typeof reloadCmd === 'string' ? unsupportedAction(reloadCmd) : undefined;
  if (action !== undefined) {
    fields.warning(
      'reload_cmd',
      `reload_cmd contains ${JSON.stringify(action)}, which the shell gets as it is: only {{.src}} and {{.dest}} are replaced. If that is intended, write a list of words`,
    );
  }
  const declaration = readService(fields, context);
  const reloadTimeoutMs = readCommandTimeout(fields, RELOAD.reloadTimeoutMs, defaults.reloadTimeoutMs);
  const rollback = RELOAD.rollbackOnReloadFailure.read(fields);
  const reloads = reloadCmd !== undefined || fields.has('service');
  if (fields.has('service') && fields.has('rollback_on_reload_failure')) {
    fields.error(
      'rollback_on_reload_failure',
      'a service always gets its previous file back if it rejects the new one: remove rollback_on_reload_failure',
    );
  } else if (rollback && !reloads)
    fields.error('rollback_on_reload_failure', 'rollback_on_reload_failure requires a reload_cmd');
  if (declaration !== undefined && reloadCmd !== undefined && hasPlaceholder(reloadCmd)) {
    fields.error(
      'reload_cmd',
      'reload_cmd applies to the whole service, not to one file: write the path itself',
    );
  }
  const minReloadIntervalMs = RELOAD.minReloadIntervalMs.read(fields);
  if (minReloadIntervalMs !== undefined && minReloadIntervalMs > 0 && !reloads)
    fields.error('min_reload_interval', 'min_reload_interval requires a reload_cmd or a service');
  return {
    verifyCmd: RELOAD.verifyCmd.read(fields),
    verifyTimeoutMs: readCommandTimeout(fields, RELOAD.verifyTimeoutMs, defaults.checkTimeoutMs),
    reloadCmd,
    reloadTimeoutMs,
    minReloadIntervalMs,
    wait: readWait(fields, defaults.wait),
    rollbackOnReloadFailure: rollback,
    reloadSplayMs: RELOAD.reloadSplayMs.read(fields),
    rollout: readRollout(fields, declaration?.recipe.name),
    groupName: undefined,
    declaration,
  };
}

/** In the fork of confd, 0 means no limit. Here it means the longest one. */
export function readCommandTimeout(fields: Fields, timeout: Setting<number>, defaultMs: number): number {
  return (timeout.given(fields) ?? defaultMs) || MAX_DURATION_MS;
}

/** Returns the default wait that --debounce and --batch-interval set; 0 means that a flag isn't given. */
export function defaultWait(debounceMs: number, batchMs: number): Wait | undefined {
  if (batchMs > 0) {
    const minMs = debounceMs > 0 ? Math.min(debounceMs, batchMs) : batchMs;
    return { minMs, maxMs: batchMs, together: true };
  }
  return debounceMs > 0 ? waitWithDefaultMax(debounceMs) : undefined;
}

/** `max` defaults to four times `min`. */
function waitWithDefaultMax(minMs: number): Wait {
  return { minMs, maxMs: minMs * 4 };
}

/** Reads `wait`, or `debounce`, which sets the `min` of a wait. */
export function readWait(fields: Fields, fallback: Wait | undefined): Wait | undefined {
  const debounceMs = RELOAD.debounceMs.read(fields);
  const wait = RELOAD.wait.read(fields);
  if (fields.has('debounce') && fields.has('wait')) {
    return fields.error(
      'debounce',
      'debounce and wait both set the debounce window: keep one (debounce = "1s" is wait = { min = "1s" })',
    );
  }
  if (wait === undefined) {
    if (debounceMs === undefined) return fallback;
    return debounceMs === 0 ? undefined : waitWithDefaultMax(debounceMs);
  }
  const { minMs, maxMs } = readAll(wait, WAIT);
  wait.rejectUnknown();
  if (minMs === undefined) return undefined;
  if (maxMs !== undefined && maxMs < minMs)
    wait.error('max', 'max is shorter than min: raise max or lower min');
  return maxMs === undefined ? waitWithDefaultMax(minMs) : { minMs, maxMs };
}

/** Reads `rollout`. It requires a service, because only a service has a health check. */
function readRollout(fields: Fields, service: string | undefined): Rollout | undefined {
  const rollout = RELOAD.rollout.read(fields);
  if (rollout === undefined) return undefined;
  const { name = service ?? '', ...settings } = readAll(rollout, ROLLOUT);
  rollout.rejectUnknown();
  if (!fields.has('service'))
    return fields.error(
      'rollout',
      'rollout requires a service, such as service = "nginx": a reload_cmd doesn\'t show whether the service stays healthy',
    );
  if (name.includes('/'))
    return rollout.error('name', `name = ${JSON.stringify(name)} must not contain a slash`);
  return service === undefined ? undefined : { name, ...settings };
}
