import { type ComparedService, compareFiles } from './compare.js';
import { processKey } from './process/tree.js';
import { quoted } from './quotes.js';
import type { ReplacedVersions } from './replaced-versions.js';
import type { RecheckRequest, RestartRequired } from './types.js';

interface RecheckTask extends RecheckRequest, ComparedService {
  readonly replaced: ReplacedVersions;
  /** Whether the same process may have changed its configuration since the last recheck. */
  readonly mayHaveReloaded: boolean;
}

/** Returns the files that the service still hasn't loaded. Runs `compare_cmd` after a restart too, which may ignore them. */
export async function recheck(
  task: RecheckTask,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, RestartRequired>> {
  const { spec, replaced, files, main, mayHaveReloaded } = task;
  const process = main === undefined ? '' : processKey(main);
  const requests = files.flatMap((file) => {
    const request = replaced.comparisonFor(spec, file);
    if (request === undefined) return [];
    if (file.restartRequired.process !== process) return request;
    const mayBeInEffect =
      mayHaveReloaded &&
      file.restartRequired.cause === 'comparison' &&
      !replaced.lacksPreviousVersions(spec, file);
    return mayBeInEffect ? { ...request, retryForMs: 0 } : [];
  });
  const answers = await compareFiles(requests, task, signal);
  const remaining = new Map<string, RestartRequired>();
  for (const { dest, restartRequired } of files) {
    const answer = answers.get(dest);
    const hasRestarted = restartRequired.process !== process;
    if (signal.aborted || (!hasRestarted && answer?.state !== 'same')) remaining.set(dest, restartRequired);
    else if (answer?.state === 'different') {
      const reason = `even after its restart: ${quoted(answer.detail)}`;
      remaining.set(dest, { ...restartRequired, process, cause: 'comparison', reason, settings: '' });
    } else replaced.delete(dest);
  }
  return remaining;
}
