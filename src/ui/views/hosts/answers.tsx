import { signal } from '@preact/signals';
import { groupBy } from '../../../lib/index.ts';
import { displayOutput } from '../../api/bytes.ts';
import type { HostAnswer } from '../../api/controls.ts';
import { refreshSoon } from '../../live.ts';
import { formatList } from '../../model/text.ts';
import { setTo } from '../controls.tsx';
import { errorMessage } from '../hooks.ts';

interface Line {
  readonly text: string;
  readonly isFailure: boolean;
}

interface Outcome {
  /** The label of the button. */
  readonly title: string;
  readonly lines: readonly Line[];
}

/** The outcome is kept outside of the card, which disappears as soon as a host begins to work on the file. */
const outcome = signal<Outcome | undefined>(undefined);

/** Shows the answers of the hosts to a command once they arrive. */
export async function showAnswers(title: string, answers: Promise<readonly HostAnswer[]>): Promise<void> {
  outcome.value = { title, lines: [{ text: 'Waiting for an answer …', isFailure: false }] };
  const lines = await answers.then(toLines, (error: unknown) => [
    { text: errorMessage(error), isFailure: true },
  ]);
  outcome.value = { title, lines };
  refreshSoon();
}

/** Hosts that give the same answer share a line. Failures come first. */
function toLines(answers: readonly HostAnswer[]): readonly Line[] {
  return [...groupBy(answers, ({ answer }) => answer?.text ?? 'no answer, so the result is unknown')]
    .map(([text, same]) => ({
      text: `${formatList([...new Set(same.map(({ host }) => host))])}: ${text}`,
      isFailure: same[0].answer?.state !== 'done',
    }))
    .sort((a, b) => Number(b.isFailure) - Number(a.isFailure));
}

/** What the hosts have answered to the user's last command. */
export function Answers() {
  const { value } = outcome;
  if (value === undefined) return null;
  return (
    <div class="answers">
      <div role="status">
        <b>{value.title}</b>
        {value.lines.map(({ text, isFailure }) => (
          <p key={text} class={isFailure ? 'failed' : undefined}>
            {displayOutput(text)}
          </p>
        ))}
      </div>
      <button type="button" onClick={setTo(outcome, undefined)}>
        Dismiss
      </button>
    </div>
  );
}
