import { shownOutput } from '../../model/bytes.js';
import { few } from '../../model/problems.js';

interface CommandsProps {
  /** What they are for, in the imperative, such as "Try again". */
  readonly purpose: string;
  readonly hosts: readonly string[];
  /** Shell text, with its arguments already quoted. */
  readonly commands: readonly string[];
}

/** Commands to paste into a shell on other hosts, which the page can't call. */
export function Commands({ purpose, hosts, commands }: CommandsProps) {
  const caption = `${purpose} on ${few(hosts)}:`;
  return (
    <figure class="commands">
      <figcaption class="soft">{caption}</figcaption>
      <pre class="out">{shownOutput(commands.join('\n'))}</pre>
    </figure>
  );
}
