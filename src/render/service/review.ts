import { type ComparedService, compareFiles } from './compare.js';
import { processKey } from './process/tree.js';
import type { ReplacedVersions } from './replaced-versions.js';
import type { NotInForce, Review } from './types.js';

interface ReviewTask extends Review, ComparedService {
  readonly replaced: ReplacedVersions;
  /** Whether the same process may have changed its configuration since the last review. */
  readonly mayHaveReloaded: boolean;
}

/** See `Service.review`. A restart isn't taken on trust: a service may ignore a file at its start as well. */
export async function review(
  task: ReviewTask,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, NotInForce>> {
  const { spec, replaced, files, main, mayHaveReloaded, redact } = task;
  const process = main === undefined ? '' : processKey(main);
  const questions = files.flatMap((file) => {
    const question = replaced.question(spec, file);
    if (question === undefined) return [];
    if (file.notInForce.process !== process) return question;
    const mayBeInForce =
      mayHaveReloaded && file.notInForce.cause === 'comparison' && !replaced.areLost(spec, file);
    return mayBeInForce ? { ...question, retryForMs: 0 } : [];
  });
  const answers = await compareFiles(questions, task, signal);
  const remaining = new Map<string, NotInForce>();
  for (const { dest, notInForce } of files) {
    const answer = answers.get(dest);
    const hasRestarted = notInForce.process !== process;
    if (signal.aborted || (!hasRestarted && answer?.state !== 'same')) remaining.set(dest, notInForce);
    else if (answer?.state === 'different') {
      const reason = `even after its restart: ${redact(answer.detail)}`;
      remaining.set(dest, { ...notInForce, process, cause: 'comparison', reason, settings: '' });
    } else replaced.delete(dest);
  }
  return remaining;
}
