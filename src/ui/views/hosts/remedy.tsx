import { useSignal } from '@preact/signals';
import { remedy } from '../../api/files.js';
import { encoded } from '../../model/bytes.js';
import { adviceFor, type Problem } from '../../model/problems.js';
import { commandsFor, type Solution, solutionFor } from '../../model/solution.js';
import { connection, hosts, isServingHost, session } from '../../state.js';
import { useAction } from '../action.js';
import { UndoButton } from '../keys/undo.js';
import { messageOf } from '../message-of.js';
import { Commands } from './commands.js';

/** More requests at once would take long. */
const MAX_FILES = 50;

interface RemedyProps {
  readonly problem: Problem;
  /** The files that the remedy is for, on these hosts; those of the problem, unless given. */
  readonly of?: Pick<Problem, 'dests' | 'hosts'>;
  /** Called when the serving host has done it. */
  readonly done?: (() => void) | undefined;
}

/** What to do about a problem, with a button for the serving host and commands for the others. */
export function Remedy({ problem, of = problem, done }: RemedyProps) {
  const { mark, output, cause } = problem;
  const result = useSignal('');
  const solution = of.dests.length > 0 ? solutionFor(mark, output) : undefined;
  const serving = of.hosts.find(isServingHost);
  const others = of.hosts.filter((name) => name !== serving);
  // Hosts with the same problem may have it with different files.
  const marks = hosts.value.find(({ host }) => host.name === serving)?.marks;
  const ownDests = of.dests.filter((dest) => marks?.get(dest) === mark);
  const mayTry = session.value?.rights.canWrite === true && ownDests.length <= MAX_FILES;
  const hasButton = solution !== undefined && ownDests.length > 0 && mayTry;
  const { isBusy, run } = useAction(async (chosen: Solution) => {
    result.value = '';
    const results = await Promise.all(ownDests.map((dest) => attempt(serving ?? '', dest, chosen)));
    result.value = [...new Set(results)].join(' ');
    done?.();
  });
  return (
    <>
      <p>{adviceFor(problem)}</p>
      {solution !== undefined && others.length > 0 && (
        <Commands purpose={solution.label} hosts={others} commands={commandsFor(solution, of.dests)} />
      )}
      <p class="row">
        {hasButton && (
          <button
            type="button"
            disabled={isBusy || connection.value.state !== 'live'}
            onClick={() => run(solution)}
          >
            {others.length > 0 ? `${solution.label} on ${serving}` : solution.label}
          </button>
        )}
        {cause !== undefined && mark !== 'hand' && (
          <UndoButton change={{ key: encoded(cause.key), revision: cause.revision }} />
        )}
        {isBusy && <span class="soft">Waiting for the result …</span>}
      </p>
      {hasButton && <p role="status">{result.value}</p>}
    </>
  );
}

const AGAIN: Readonly<Record<string, string>> = {
  failed: 'It failed again',
  refused: 'It was refused again',
  held: 'It is still held',
};

async function attempt(name: string, dest: string, { what, isForAll }: Solution): Promise<string> {
  try {
    const pass = await remedy(dest, what, isForAll);
    if (pass === undefined) return `${name} is still working on it.`;
    return `${AGAIN[pass.outcome ?? ''] ?? 'The file is up to date'} on ${name}.`;
  } catch (error) {
    return `${name}: ${messageOf(error)}`;
  }
}
