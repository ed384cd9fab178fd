import type { Reason } from '../../../../../src/render/model/index.ts';
import type { ChangeFacts, Moment, ReloadSettings } from '../../../../../src/render/model/types.ts';

export const NOW = 100_000;
/** Delays with jitter take their full length. */
export const at = (nowMs = NOW): Moment => ({ nowMs, random: 1 });

export const SETTINGS: ReloadSettings = {
  reload: 'now',
  service: 'web',
  minIntervalMs: undefined,
  reloadedAtMs: Number.NEGATIVE_INFINITY,
  splayMs: 0,
};

export function change(dest: string, more: Partial<ChangeFacts> = {}): ChangeFacts {
  return {
    type: 'change',
    dest,
    changeset: dest,
    digest: '1',
    restoreOnFailure: true,
    hasCombinedCheck: false,
    ...more,
  };
}

const exit = { type: 'exited', code: 1 } as const;
export const CHECK_FAILED: Reason = { code: 'CheckFailed', exit, output: '', isLocated: false };
export const VERIFY_FAILED: Reason = { code: 'VerifyFailed', exit, output: '', rolledBack: false };
export const RELOAD_FAILED: Reason = { code: 'ReloadFailed', exit, output: '', rolledBack: false };
export const REJECTED: Reason = {
  code: 'ServiceRejected',
  service: 'web',
  detail: '',
  output: '',
  rolledBack: false,
};
export const WRITE_FAILED: Reason = { code: 'WriteFailed', detail: 'full' };
