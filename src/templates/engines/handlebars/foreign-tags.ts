// The files of other programs may have tags of their own, such as `{{ $labels.instance }}` in Prometheus's rules.

/** To append to the error about a tag that may not be meant for confetd. */
export const ESCAPE_ADVICE = '; if the tag is meant for another program, write \\{{ instead of {{';

/** Whether a name looks like a variable of Go's templates. That alone is no error, because JSON has fields such as `$ref`. */
export function isGoVariable(name: string): boolean {
  return name.startsWith('$');
}
