import { codeOf, isBug, isOutOfSpace, messageOf, positionOf, systemCode } from '../../lib/index.ts';
import type { Reason } from './reasons/table.ts';

/** Why changes have failed. `retries.ts` says how each cause is retried. */
export interface Failure {
  readonly reason: Reason;
  /**
   * - `content`: the verification fails with these files, and passes with the previous ones.
   * - `rejection`: the service has rejected them, which may have been disruptive.
   * - `command`: a check of a staged file has failed, or a `reload_cmd`. Either may have any reason.
   * - `unknown`: the verification hasn't ended, or it fails with the previous files too.
   * - `environment`: they weren't examined, so each is retried by itself.
   * - `none`: they are tried again at once.
   */
  readonly cause: 'content' | 'rejection' | 'command' | 'unknown' | 'environment' | 'none';
  /** What the check or the service has said about the files. Unlike the reason, this isn't redacted, and must not be shown. */
  readonly output?: string;
  /** Whether the files lack a file or a host name that confetd looks for, so that no timer has to try them. */
  readonly isWatched?: boolean;
  /** The destinations that the error points to. */
  readonly likelyCauses?: readonly string[];
}

/** Thrown by a step that knows why a file can't be updated. */
export class ReasonError extends Error {
  override readonly name = 'ReasonError';
  readonly reason: Reason;

  constructor(reason: Reason) {
    super(reason.code);
    this.reason = reason;
  }
}

/** The reason for anything that was thrown while a file was rendered, compared or replaced. */
export function reasonOf(error: unknown): Reason {
  if (error instanceof ReasonError) return error.reason;
  const detail = messageOf(error);
  if (isBug(error)) return { code: 'UnexpectedError', detail };
  const code = systemCode(error) ?? (error instanceof Error ? systemCode(error.cause) : undefined);
  const errno = isCausedByFullDisk(error) ? 'ENOSPC' : code;
  switch (codeOf(error)) {
    case 'template':
      return { code: 'TemplateFailed', detail, position: positionOf(error) };
    case 'config':
      return { code: 'ConfigInvalid', detail };
    case 'data_dir':
      return { code: 'StateFailed', errno, detail };
    default:
      return { code: 'WriteFailed', errno, detail };
  }
}

function isCausedByFullDisk(error: unknown): boolean {
  return isOutOfSpace(error) || (error instanceof Error && isCausedByFullDisk(error.cause));
}
