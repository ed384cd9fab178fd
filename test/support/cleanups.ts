import { onTestFinished } from 'vitest';

type Cleanup = () => void | Promise<void>;

let outsideOfTests: Cleanup[] | undefined;

/** Runs `cleanup` at the end of the current test, or of {@link withCleanups}. */
export function onFinished(cleanup: Cleanup): void {
  if (outsideOfTests === undefined) onTestFinished(cleanup);
  else outsideOfTests.unshift(cleanup);
}

/** Lets a benchmark use the helpers that call {@link onFinished}. */
export async function withCleanups(body: () => Promise<void>): Promise<void> {
  const cleanups: Cleanup[] = [];
  outsideOfTests = cleanups;
  try {
    await body();
  } finally {
    outsideOfTests = undefined;
    for (const cleanup of cleanups) await cleanup();
  }
}
