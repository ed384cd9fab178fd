import { type Clock, sleep } from '../../lib/io/index.ts';
import type { ManagedFile } from '../desired/index.ts';
import type { FileQuestion, Warning } from '../model/index.ts';
import type { Controller } from './controller.ts';

/** The pause between two looks is at least this long, and at least as long as the last one took. */
const POLL_MS = 100;

/** A warning about a file whose change the health checks have yet to judge. */
export interface Awaited {
  readonly file: ManagedFile;
  readonly warning: Warning;
}

interface Deps {
  readonly controller: Controller;
  readonly clock: Clock;
  readonly stopping: AbortSignal;
}

/**
 * Looks at the services of some files until health checks have judged the changes that the question is about, so that
 * `assess` has their answer. Resolves with what is still awaited at the deadline.
 */
export async function awaitBackends(
  files: readonly ManagedFile[],
  question: FileQuestion,
  deadlineMs: number,
  { controller, clock, stopping }: Deps,
): Promise<readonly Awaited[]> {
  let open = files;
  for (let pauseMs = POLL_MS; ;) {
    const awaited = open.flatMap((file) => {
      const warning =
        controller.groupOf(file)?.health?.unprovenBackends && controller.assess(file, question).awaited;
      return warning ? { file, warning } : [];
    });
    const remainingMs = deadlineMs - clock.monotonicMs();
    if (awaited.length === 0 || remainingMs <= 0 || stopping.aborted) return awaited;
    await sleep(clock, Math.min(pauseMs, remainingMs), stopping);
    open = awaited.map(({ file }) => file);
    const startMs = clock.monotonicMs();
    await controller.look(open, 'cached', { deadlineMs });
    pauseMs = Math.max(POLL_MS, clock.monotonicMs() - startMs);
  }
}
