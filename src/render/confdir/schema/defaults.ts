import { BUILT_IN_DEFAULTS } from '../reloading.js';

type Default = string | number | boolean;

const seconds = (ms: number): string => `${ms / 1_000}s`;

/**
 * The defaults that editors and the reference show, named like the descriptions. A default that depends on other
 * settings is in the key's description instead. test/e2e/docs/resources.test.ts compares them with what is loaded.
 */
const DEFAULTS: Readonly<Record<string, Default>> = {
  create_dest_dirs: false,
  in_place: false,
  backup: 0,
  on_drift: 'repair',
  prefix: '',
  missing_key: 'error',
  prune: true,
  refuse_empty: false,
  render_timeout: seconds(BUILT_IN_DEFAULTS.renderTimeoutMs),
  max_output_bytes: BUILT_IN_DEFAULTS.maxOutputBytes,
  check_cmd_timeout: seconds(BUILT_IN_DEFAULTS.checkTimeoutMs),
  verify_cmd_timeout: seconds(BUILT_IN_DEFAULTS.checkTimeoutMs),
  reload_cmd_timeout: seconds(BUILT_IN_DEFAULTS.reloadTimeoutMs),
  rollback_on_reload_failure: false,
  reload_splay: '0s',
  'service.allow_restart': false,
  'rollout.parallel': 1,
  'rollout.healthy_for': '10s',
  'hook.timeout': '60s',
  'hook.on_unchanged': 'skip',
  'hook.on_start': 'skip',
  'hook.once': 'host',
  'hook.batch': false,
  'hook.after_files': false,
};

export function defaultOf(table: string, key: string): Default | undefined {
  return DEFAULTS[`${table}.${key}`] ?? DEFAULTS[key];
}
