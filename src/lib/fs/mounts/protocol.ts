import type { ErrorCode } from '../../errors.ts';
import type { Log } from '../../io/log.ts';

/** A file operation that can run in this process or in a helper. Its arguments and result must be plain data. */
export interface PathOperation<Args extends readonly unknown[], Result> {
  /** Identifies it to the helper, whose entry point must list it. */
  readonly name: string;
  /** The paths that it touches. If they lead to several remote mounts, the first one counts. */
  paths(...args: Args): readonly (string | undefined)[];
  run(...args: Args): Promise<Result>;
  /** How much it reads or writes, which extends its deadline. Only called in the helper. */
  bytes?(...args: Args): number;
}

/** A message to a helper. The next one is sent only when this one has been answered. */
export interface Request {
  readonly name: string;
  readonly args: readonly unknown[];
}

/** The answer to a request. The helper also sends an empty result when it is ready. */
export type Response =
  | { readonly type: 'result'; readonly value: unknown }
  /** `fields` has the `code` and the `path` of a system error, which serializing the error itself would drop. */
  | { readonly type: 'systemError'; readonly message: string; readonly fields: object }
  | { readonly type: 'confetdError'; readonly message: string; readonly code: ErrorCode };

/** A message from a helper. */
export type HelperMessage =
  | Response
  /** The current request is about to transfer this much. */
  | { readonly type: 'size'; readonly bytes: number }
  | { readonly type: 'log'; readonly level: keyof Log; readonly fields: object; readonly message: string }
  /** There has been no request for a while. Only the parent knows whether one is on its way. */
  | { readonly type: 'idle' };
