import { displayOutput } from '../../api/bytes.ts';
import { session } from '../../state.ts';

/** More commands would hide the rest of the page. */
const MAX_COMMANDS = 5;

/** Commands to paste into a shell. Their arguments must already be quoted. */
export function Commands({ lines }: { readonly lines: readonly string[] }) {
  const parts = displayOutput(lines.slice(0, MAX_COMMANDS).join('\n')).split(/(\s+)/);
  return (
    <>
      <pre class="output commands">
        {parts.map((part, index) => (part.includes('-') ? <span key={index}>{part}</span> : part))}
      </pre>
      {lines.length > MAX_COMMANDS && <small>and {lines.length - MAX_COMMANDS} more of the same kind</small>}
    </>
  );
}

/**
 * The flags that lead confetctl to the server of this page. The user is root, because the page shows a command where
 * the signed-in user may lack the permission for it.
 */
export function connectionFlags(): readonly string[] {
  return [`--endpoints=${location.origin}`, ...(session.value?.user ? ['--user=root'] : [])];
}
