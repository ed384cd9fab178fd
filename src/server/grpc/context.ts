import type { Clock, Log } from '../../lib/io/index.js';
import type { ResponseHeaders } from '../methods/header.js';
import type { ApiLimits } from '../methods/limits.js';

/** What a stream handler needs besides its method. */
export interface StreamContext {
  readonly headers: ResponseHeaders;
  readonly limits: ApiLimits;
  readonly clock: Clock;
  readonly log: Log;
}
