/**
 * A log consists of a chain of segments; a segment's file name contains its position in the chain and the index of its
 * first entry.
 */
export interface Segment {
  readonly name: string;
  /** Increases by one from segment to segment. */
  readonly sequence: number;
  /** Index of the first entry that was or will be written to it. */
  readonly firstIndex: number;
  /** Highest entry index in it, including replaced entries; firstIndex - 1 if it has no entries. */
  maxIndex: number;
}

/** etcd's segment size in bytes. */
export const SEGMENT_BYTES = 64_000_000;

const TEMPORARY_NAME = /^[0-9a-f]{16}\.tmp$/;
const NAME = /^([0-9a-f]{16})-([0-9a-f]{16})\.wal$/;

/** `%016x-%016x.wal`, as etcd names its segments. */
export function segmentName(sequence: number, firstIndex: number): string {
  return `${hex16(sequence)}-${hex16(firstIndex)}.wal`;
}

/** The temporary name under which a segment is prepared; the contents of such a file are ignored. */
export function temporaryName(sequence: number): string {
  return `${hex16(sequence)}.tmp`;
}

/** Whether this is the name of a segment in preparation. */
export function isTemporaryName(name: string): boolean {
  return TEMPORARY_NAME.test(name);
}

export function newSegment(sequence: number, firstIndex: number): Segment {
  return {
    name: segmentName(sequence, firstIndex),
    sequence,
    firstIndex,
    maxIndex: Math.max(firstIndex - 1, 0),
  };
}

/** Parses a segment's file name; undefined for any other file. */
export function parseSegmentName(name: string): Segment | undefined {
  const match = NAME.exec(name);
  if (match === null) return undefined;
  return newSegment(Number.parseInt(match[1] as string, 16), Number.parseInt(match[2] as string, 16));
}

function hex16(value: number): string {
  return value.toString(16).padStart(16, '0');
}
