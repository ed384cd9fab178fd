import { signal } from '@preact/signals';
import { displayOutput } from '../../api/bytes.js';
import type { HostAnswer } from '../../api/controls.js';
import { refreshSoon } from '../../live.js';
import { formatList } from '../../model/text.js';
import { errorMessage } from '../hooks.js';

interface Outcome {
  /** The label of the button. */
  readonly title: string;
  readonly lines: readonly { readonly text: string; readonly isFailure: boolean }[];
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
function toLines(answers: readonly HostAnswer[]): Outcome['lines'] {
  const groups = new Map<string, { readonly hosts: string[]; readonly isFailure: boolean }>();
  for (const { host, answer } of answers) {
    const text = answer?.text ?? 'no answer, so the command may not have been carried out';
    const group = groups.get(text) ?? { hosts: [], isFailure: answer?.state !== 'done' };
    if (!group.hosts.includes(host)) group.hosts.push(host);
    groups.set(text, group);
  }
  return [...groups]
    .map(([text, { hosts, isFailure }]) => ({ text: `${formatList(hosts)}: ${text}`, isFailure }))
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
        {value.lines.map(({ text, isFailure }) => (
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
