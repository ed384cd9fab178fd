// The messages of reasons and warnings, for tests that see only text. Only one test spells out each wording.
import { describeReason, type Reason, type Warning } from '../../src/render/model/reasons/table.ts';

/** As a text field of a reason, or a part of one, matches anything within a line: see {@link reasonPattern}. */
export const ANY = '<any>';

export function reasonText(reason: Reason | Warning, dest = ANY): string {
  return describeReason(reason, dest);
}

/** Matches the message, also where confetctl has wrapped it. */
export function reasonPattern(reason: Reason | Warning, dest = ANY): RegExp {
  const escaped = reasonText(reason, dest).replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  return new RegExp(escaped.replace(/\s+/g, '\\s+').replaceAll(ANY, '.*'));
}

/** The fields of a reason that describe a failed command. */
export function exited(code: number, output = '') {
  return { exit: { type: 'exited', code }, output } as const;
}

/** The message of a failed check, which ends with `result`, such as `exit 1`. */
export function checkFailed(result = ''): string {
  return reasonText({ code: 'CheckFailed', ...exited(1, result), isLocated: true });
}

export function reloadFailed(code: number, output = ''): string {
  return reasonText({ code: 'ReloadFailed', ...exited(code, output), rolledBack: false });
}

/** A service has rejected a file, and the previous one is back. */
export function rejectedBy(service: string, detail = '') {
  return { code: 'ServiceRejected', service, detail, output: '', rolledBack: true } as const;
}

/** The first line of the message, which says what has happened. */
export function firstLineOf(reason: Reason): string {
  return reasonText(reason).replace(/\n.*/s, '');
}

/** The last line of the message, which says what happens next. */
export function lastLineOf(reason: Reason): string {
  return reasonText(reason).replace(/.*\n/s, '');
}

export function pausedBy(author: string): string {
  return reasonText({ code: 'Paused', author, at: 0, all: false });
}
