const PAUSE_MS = 20;

/** Polls a service while `action` runs, and returns the longest interval without a successful response. */
export async function longestOutage<T>(
  ask: () => Promise<void>,
  action: () => Promise<T>,
): Promise<{ readonly result: T; readonly outageMs: number }> {
  let isDone = false;
  let lastGood = Date.now();
  let outageMs = 0;
  const asking = async (): Promise<void> => {
    while (!isDone) {
      const began = Date.now();
      await ask().then(
        () => {
          outageMs = Math.max(outageMs, began - lastGood);
          lastGood = began;
        },
        () => {},
      );
      await new Promise((wake) => setTimeout(wake, PAUSE_MS));
    }
  };
  const asked = asking();
  const result = await action().finally(() => {
    isDone = true;
  });
  await asked;
  return { result, outageMs: Math.max(outageMs, Date.now() - lastGood) };
}
