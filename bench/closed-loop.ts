export interface LoadResult {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Number of calls, including the warm-up. */
  readonly calls: number;
}

export interface Load {
  readonly client: {
    /** Makes one request; `done` receives the length of the response. */
    start(path: string, message: Uint8Array, done: (error: Error | undefined, bytes: number) => void): void;
  };
  /** Number of loops, each with one call in progress. */
  readonly clients: number;
  readonly path: string;
  readonly message: (sequence: number) => Uint8Array;
  /** Minimum length of a valid response. */
  readonly responseBytes?: number;
  readonly warmUpMs: number;
  readonly measureMs: number;
}

/** A response that takes longer makes the benchmark fail. */
const RESPONSE_TIMEOUT_MS = 15_000;

/**
 * Runs a closed-loop load: each client sends its next request when the previous one returns. Only responses within the
 * measured interval count. Rejects when the first call fails.
 */
export async function closedLoop(load: Load): Promise<LoadResult> {
  const { client, clients, path, message, responseBytes = 0, warmUpMs, measureMs } = load;
  const latencies: number[] = [];
  const began = performance.now();
  const from = began + warmUpMs;
  const until = from + measureMs;
  let sequence = 0;
  let running = clients;
  await new Promise<void>((resolve, reject) => {
    const timer = setTimeout(
      () => reject(new Error(`${running} of ${clients} calls got no response`)),
      warmUpMs + measureMs + RESPONSE_TIMEOUT_MS,
    );
    const fail = (error: Error) => {
      clearTimeout(timer);
      reject(error);
    };
    const next = () => {
      const sent = performance.now();
      if (sent >= until) {
        if (--running > 0) return;
        clearTimeout(timer);
        resolve();
        return;
      }
      client.start(path, message(sequence++), (error, bytes) => {
        if (error !== undefined) return fail(error);
        if (bytes < responseBytes) {
          return fail(new Error(`a response of ${bytes} bytes lacks the requested data`));
        }
        const now = performance.now();
        if (now >= from && now < until) latencies.push(now - sent);
        next();
      });
    };
    try {
      for (let index = 0; index < clients; index++) next();
    } catch (error) {
      fail(error as Error);
    }
  });
  return {
    ...percentiles(latencies),
    perSecond: (latencies.length / measureMs) * 1000,
    calls: sequence,
  };
}

export function percentiles(values: readonly number[]): Pick<LoadResult, 'p50Ms' | 'p99Ms'> {
  if (values.length === 0) throw new Error('nothing was measured');
  const sorted = Float64Array.from(values).sort();
  const at = (quantile: number) =>
    sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * quantile))] as number;
  return { p50Ms: at(0.5), p99Ms: at(0.99) };
}
