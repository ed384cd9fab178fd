import { clockTime, relativeTime } from '../model/time.ts';
import { now } from '../state.ts';

interface TimeProps {
  /** Unix time in milliseconds. */
  readonly at: number;
  /** Shows the elapsed time instead of the clock time. */
  readonly relative?: boolean;
}

export function Time({ at, relative = false }: TimeProps) {
  const iso = new Date(at).toISOString();
  return (
    <time dateTime={iso} title={iso}>
      {relative ? relativeTime(at, now.value) : clockTime(at, now.value)}
    </time>
  );
}
