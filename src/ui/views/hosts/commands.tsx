import { displayOutput } from '../../model/bytes.js';
import { formatList } from '../../model/text.js';

interface CommandsProps {
  /** The purpose of the commands in the imperative, such as "Try again". */
  readonly purpose: string;
  readonly hosts: readonly string[];
  /** Shell text, with its arguments already quoted. */
  readonly commands: readonly string[];
}

/** Commands to paste into a shell on other hosts, because the page can call only the host that serves it. */
export function Commands({ purpose, hosts, commands }: CommandsProps) {
  const caption = `${purpose} on ${formatList(hosts)}:`;
  return (
    <figure class="commands">
      <figcaption class="muted">{caption}</figcaption>
      <pre class="output">{displayOutput(commands.join('\n'))}</pre>
    </figure>
  );
}
