const POLL_INTERVAL_MS = 20;

/** Polls a service while `action` runs, and returns the longest interval without a successful response. */
export async function longestOutage<T>(
  query: () => Promise<void>,
  action: () => Promise<T>,
): Promise<{ readonly result: T; readonly outageMs: number }> {
  let isDone = false;
  let lastSuccessMs = Date.now();
  let outageMs = 0;
  const poll = async (): Promise<void> => {
    while (!isDone) {
      const startMs = Date.now();
      await query().then(
        () => {
          outageMs = Math.max(outageMs, startMs - lastSuccessMs);
          lastSuccessMs = startMs;
        },
        () => {},
      );
      await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
    }
  };
  const polling = poll();
  const result = await action().finally(() => {
    isDone = true;
  });
  await polling;
  return { result, outageMs: Math.max(outageMs, Date.now() - lastSuccessMs) };
}
