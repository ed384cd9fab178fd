import { signal } from '@preact/signals';
import { displayOutput } from '../../api/bytes.ts';
import type { HostAnswer } from '../../api/controls.ts';
import { refreshSoon } from '../../live.ts';
import { formatList } from '../../model/text.ts';
import { errorMessage } from '../hooks.ts';

interface Line {
  readonly text: string;
  readonly isFailure: boolean;
}

interface Outcome {
  /** The label of the button. */
  readonly title: string;
  readonly answers: readonly HostAnswer[];
  /** Why there are no answers. */
  readonly note?: Line;
}

/** The outcome is kept outside of the card, which disappears as soon as a host begins to work on the file. */
const outcome = signal<Outcome | undefined>(undefined);

/** Shows the answers of the hosts to a command once they arrive. */
export async function showAnswers(title: string, answers: Promise<readonly HostAnswer[]>): Promise<void> {
  outcome.value = { title, answers: [], note: { text: 'Waiting for an answer …', isFailure: false } };
  outcome.value = await answers.then(
    (all) => ({ title, answers: all }),
    (error: unknown) => ({ title, answers: [], note: { text: errorMessage(error), isFailure: true } }),
  );
  refreshSoon();
}

/** Hosts that give the same answer share a line. Failures come first. */
function toLines(answers: readonly HostAnswer[]): readonly Line[] {
  const groups = new Map<string, { readonly hosts: string[]; readonly isFailure: boolean }>();
  for (const { host, answer } of answers) {
    const text = answer?.text ?? 'no answer, so the result is unknown';
    const group = groups.get(text) ?? { hosts: [], isFailure: answer?.state !== 'done' };
    if (!group.hosts.includes(host)) group.hosts.push(host);
    groups.set(text, group);
  }
  return [...groups]
    .map(([text, group]) => ({ text: `${formatList(group.hosts)}: ${text}`, isFailure: group.isFailure }))
    .sort((a, b) => Number(b.isFailure) - Number(a.isFailure));
}

/** What the hosts have answered to the user's last command. */
export function Answers() {
  const { value } = outcome;
  if (value === undefined) return null;
  const dismiss = () => {
    outcome.value = undefined;
  };
  return (
    <div class="answers">
      <div role="status">
        <b>{value.title}</b>
        {(value.note ? [value.note] : toLines(value.answers)).map(({ text, isFailure }) => (
          <p key={text} class={isFailure ? 'failed' : undefined}>
            {displayOutput(text)}
          </p>
        ))}
      </div>
      <button type="button" onClick={dismiss}>
        Dismiss
      </button>
    </div>
  );
}
