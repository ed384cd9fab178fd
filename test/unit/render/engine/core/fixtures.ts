import type { Reason } from '../../../../../src/render/engine/core/reasons.js';
import type { Change, Moment, Policy } from '../../../../../src/render/engine/core/types.js';

export const NOW = 100_000;
/** Delays with jitter take their full length. */
export const at = (nowMs = NOW): Moment => ({ nowMs, random: 1 });

export const POLICY: Policy = {
  isAtomic: false,
  reloads: true,
  defersReload: false,
  service: 'web',
  minIntervalMs: undefined,
  reloadedAtMs: Number.NEGATIVE_INFINITY,
  splayMs: 0,
};

export function change(dest: string, more: Partial<Change> = {}): Change {
  return { type: 'change', dest, digest: '1', restoreOnFailure: true, hasJointCheck: false, ...more };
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
