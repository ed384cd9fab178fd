import { describeExit, type Exit } from '../../../lib/subprocess/index.js';
import type { Reason, Warning } from '../core/reasons.js';

/**
 * The sentence for a reason or a warning: what has happened, and what to do about it. `dest` is the file, or the name
 * of the hook. Nothing may depend on the wording.
 */
export function describeReason(reason: Reason | Warning, dest: string): string {
  switch (reason.code) {
    case 'Applying':
      return 'is being rendered, checked or reloaded';
    case 'Debouncing':
      return 'waits until its keys are quiet (wait)';
    case 'RateLimited':
      return 'waits for min_reload_interval';
    case 'ReloadLoop': {
      const reload = reason.service === undefined ? 'reload_cmd' : `the reload of ${reason.service}`;
      return `${reload} seems to trigger itself, and is slowed down: each time it runs, ${reason.keys.join(', ')} changes, which the file is made from`;
    }
    case 'HookRunning':
      return reason.host === undefined ? 'is running' : `is running on ${reason.host || 'another host'}`;
    case 'HookWaiting':
      return reason.detail === undefined ? 'waits for its keys' : `waits for the store: ${reason.detail}`;
    case 'RolloutWait':
      return reason.detail;

    case 'Paused': {
      const end = reason.until === undefined ? '' : ` until ${new Date(reason.until).toISOString()}`;
      return `paused${end}: confetctl render resume${reason.all ? '' : ` ${dest}`} ends it`;
    }
    case 'TooFewKeys':
      return `${reason.count} of at least ${reason.minimum} entries (min_entries) under ${reason.keys.join(', ') || '/'}: ${dest} is left as it is`;
    case 'EmptyOutput':
      return `the text is empty (refuse_empty): ${dest} is left as it is`;
    case 'Modified':
      return `edited by hand, and left unchanged (on_drift = "report"): ${reason.detail}; confetctl render accept ${dest} puts the file back`;
    case 'SourceBehind':
    case 'SourceChanged':
    case 'KeysMissing':
      return reason.detail;
    case 'NotPruned':
      return `no longer wanted, but stays: ${reason.detail}`;

    case 'GroupBlocked':
      return `its group waits for ${reason.by}: ${describeReason(reason.cause, reason.by)}`;
    case 'GroupRolledBack':
      return `its group was restored: ${reason.by}: ${describeReason(reason.cause, reason.by)}`;
    case 'RolloutPaused':
      return `the rollout is paused; ${resumeAdvice(reason.rollout)}`;
    case 'RolloutHalted':
      return `the rollout was halted${reason.host === '' ? `: ${reason.detail}` : ` at ${reason.host}`}; ${resumeAdvice(reason.rollout)}`;

    case 'ConfigInvalid':
    case 'TemplateFailed':
    case 'WriteFailed':
    case 'StateFailed':
      return reason.detail;
    case 'CheckFailed':
      // confd's wording.
      return lines(
        `Config check failed: ${reason.isLocated ? reason.output : commandText(reason)}`,
        reason.hint,
      );
    case 'VerifyFailed':
      return reason.rolledBack
        ? `verify failed, the previous file was restored: ${commandText(reason)}`
        : lines(`verify failed: ${commandText(reason)}`, NOT_RESTORED);
    case 'ReloadFailed':
      return `reload failed: ${commandText(reason)}${reason.rolledBack ? '; the previous file was restored' : ''}`;
    case 'HookFailed':
      return lines(
        `hook failed: ${commandText(reason)}`,
        `It is tried again; confetctl render accept '${dest}' skips the changes that it has failed on`,
      );
    case 'ReloadInterrupted':
      return reason.isRepeated
        ? 'confetd has stopped twice during this reload: does the command restart confetd? It runs again when the file or the command changes'
        : 'the reload was cut off because confetd stops: it is repeated at the next start';
    case 'ServiceConflict':
      return `${reason.service} can't use the new file: ${reason.detail}`;
    case 'ServiceUnreachable':
      return reason.rolledBack
        ? `${reason.service} doesn't know of the new file yet, and the previous one was restored: ${serviceText(reason)}`
        : lines(`${reason.service} doesn't know of the new file yet: ${serviceText(reason)}`, NOT_RESTORED);
    case 'ServiceRejected':
      return rejectionText(reason, dest);
    case 'ServiceFailed':
      return `${reason.service} refused its files: ${serviceText(reason)}`;

    case 'Unverified':
      return `unverified: ${reason.service}: ${reason.detail}`;
    case 'NotRunning':
      return `${reason.service}: ${reason.detail}. It reads the file when it starts`;
    case 'HookGap':
      return `it may have missed changes, because ${GAP_CAUSES[reason.gap]}: it has run with CONFETD_GAP=${reason.gap}`;
    case 'CheckSkipped':
      return `check skipped: ${reason.program === undefined ? '--sync-only runs no commands' : `${reason.program} is not installed`}`;
    case 'ConfigIgnored':
    case 'KeysSkipped':
    case 'KeysDeleted':
      return reason.detail;
    case 'OtherWriter':
      return `something else keeps changing ${dest}, and confetd keeps repairing it: is it written by another confetd or by a configuration management tool?`;
    case 'Nondeterministic': {
      const cause =
        reason.lookups === undefined
          ? `it calls ${reason.clock}: hosts get different files, and a put of the same value replaces them too. Take the time from a key instead`
          : `what it looks up (${reason.lookups.join(', ')}) keeps changing: see confetctl render why ${dest}`;
      return `${reason.src} renders differently each time, because ${cause}`;
    }
  }
}

/** Why a command's failure was ignored: its `program` isn't installed, or else it has no service to reload. */
export function describeSkip(exit: Exit, program: string): string {
  return program === '' ? `${describeExit(exit)}: is the service running?` : `${program} is not installed`;
}

const GAP_CAUSES = {
  compacted: "the store's history was compacted",
  no_history: 'the backend keeps no history',
  replaced: "its saved revision doesn't belong to this store",
};

const NOT_RESTORED = "The previous one can't be restored: the log says why. This is tried again";

function rejectionText(reason: Extract<Reason, { code: 'ServiceRejected' }>, dest: string): string {
  const rejected = `${reason.service} refused the new file`;
  if (!reason.rolledBack) return lines(`${rejected}: ${serviceText(reason)}`, NOT_RESTORED);
  const advice = `It is tried again after a change, or with confetctl render retry ${dest}`;
  if (reason.cause === undefined)
    return lines(`${rejected}, and the previous one was restored: ${serviceText(reason)}`, advice);
  return lines(
    `${rejected}: ${serviceText(reason)}`,
    `It refuses the previous one as well, which was restored: ${serviceText(reason.cause)}`,
    advice,
  );
}

function resumeAdvice(rollout: string): string {
  return `\`confetctl rollout resume ${rollout}\` continues it`;
}

function commandText({ exit, output }: { readonly exit: Exit; readonly output: string }): string {
  return output === '' ? describeExit(exit) : `${describeExit(exit)}: ${output}`;
}

function serviceText({ detail, output }: { readonly detail: string; readonly output: string }): string {
  return lines(detail, output);
}

function lines(...parts: readonly (string | undefined)[]): string {
  return parts.filter((part) => part !== undefined && part !== '').join('\n');
}
