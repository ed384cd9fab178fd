/** Cuts a text after `max` characters, and then adds an ellipsis. */
export function truncated(text: string, max: number): string {
  return text.length > max ? `${text.slice(0, max)}…` : text;
}

/** Lists the first `max` names, and the number of the others: `a, b and 3 more`. */
export function truncatedList(names: readonly string[], max: number, count = names.length): string {
  const shown = names.slice(0, max);
  const more = count - shown.length;
  return more > 0 ? `${shown.join(', ')} and ${more} more` : shown.join(', ');
}
