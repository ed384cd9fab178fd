/** Names a command in messages by its first word, because its arguments and variables may contain a token. */
export function programOf(command: string): string {
  return /^\s*([\w./+-]+)(?:\s|$)/.exec(command)?.[1] ?? 'sh';
}
