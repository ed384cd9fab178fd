import { useSignal } from '@preact/signals';
import { remedy } from '../../api/files.js';
import { encoded } from '../../model/bytes.js';
import { adviceFor, type Problem } from '../../model/problems.js';
import { type Solution, solutionFor } from '../../model/solution.js';
import { connection, hosts, session } from '../../state.js';
import { useAction } from '../action.js';
import { UndoButton } from '../keys/undo.js';
import { messageOf } from '../message-of.js';

/** More requests at once would take long. */
const MAX_FILES = 50;

interface RemedyProps {
  readonly problem: Problem;
  /** The files that the button is for, on these hosts; those of the problem, unless given. */
  readonly of?: Pick<Problem, 'dests' | 'hosts'>;
  /** Called when the hosts have done it. */
  readonly done?: () => void;
}

/** What to do about a problem, with buttons for what is possible from here, and what the hosts have come to. */
export function Remedy({ problem, of = problem, done }: RemedyProps) {
  const { mark, output, cause } = problem;
  const result = useSignal('');
  const files = of.hosts.flatMap((name) => of.dests.map((dest) => ({ name, dest })));
  const mayTry = session.value?.rights.canWrite === true && files.length > 0 && files.length <= MAX_FILES;
  const solution = mayTry ? solutionFor(mark, output) : undefined;
  const { isBusy, run } = useAction(async (chosen: Solution) => {
    result.value = '';
    const results = await Promise.all(files.map(({ name, dest }) => attempt(name, dest, chosen)));
    result.value = [...new Set(results)].join(' ');
    done?.();
  });
  return (
    <>
      <p>{adviceFor(problem)}</p>
      <p class="row">
        {solution !== undefined && (
          <button
            type="button"
            disabled={isBusy || connection.value.state !== 'live'}
            onClick={() => run(solution)}
          >
            {solution.label}
          </button>
        )}
        {cause !== undefined && mark !== 'hand' && (
          <UndoButton change={{ key: encoded(cause.key), revision: cause.revision }} />
        )}
        {isBusy && <span class="soft">Waiting for the result …</span>}
      </p>
      {solution !== undefined && <p role="status">{result.value}</p>}
    </>
  );
}

const AGAIN: Readonly<Record<string, string>> = {
  failed: 'It failed again',
  refused: 'It was refused again',
  held: 'It is still held',
};

async function attempt(name: string, dest: string, { what, isForAll }: Solution): Promise<string> {
  const address = hosts.value.find(({ host }) => host.name === name)?.address ?? name;
  try {
    const pass = await remedy(address, dest, what, isForAll);
    if (pass === undefined) return `${name} is still working on it.`;
    return `${AGAIN[pass.outcome ?? ''] ?? 'The file is up to date'} on ${name}.`;
  } catch (error) {
    return `${name}: ${messageOf(error)}`;
  }
}
