/** States of a stream's server side. From `ESTABLISHED` on, it is, or was, connected to a server or an applet. */
const QUEUED = 2;
const ESTABLISHED = 8;

/** An HTTP request or a TCP connection that HAProxy is handling. */
export interface Stream {
  /** Tells streams apart across listings: HAProxy reuses addresses, but each listing begins a new epoch. */
  readonly id: string;
  /** `<NONE>` until one is selected. */
  readonly backend: string;
  /** `<none>` until one is selected. */
  readonly server: string;
  /** The file descriptors of both sides. */
  readonly descriptors: readonly string[];
  /** Whether the stream has no connection to a server yet. */
  readonly isWaiting: boolean;
  /** Whether the reason for that is `maxconn`. */
  readonly isQueued: boolean;
}

/** Parses a line of the response to `show sess`. */
export function parseStream(line: string): Stream {
  const [, address, backend = '', server = '', front = '', state, back] =
    /^(\w+):.* be=(\S+) srv=(\S+) .* scf=\[\d+,\w+,fd=(-?\d+).* scb=\[(\d+),\w+,fd=(-?\d+)/.exec(line) ?? [];
  if (back === undefined) throw new Error('unexpected response from HAProxy');
  return {
    id: `${address} ${/ epoch=(\w+)/.exec(line)?.[1]}`,
    backend,
    server,
    descriptors: [front, back],
    isWaiting: Number(state) < ESTABLISHED && back === '-1',
    isQueued: Number(state) === QUEUED,
  };
}
