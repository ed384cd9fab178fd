/** The memory of the current thread. */
export interface Memory {
  /** The size of the heap at which V8 terminates the thread. */
  readonly limitBytes: number;
  /** The heap, including garbage, plus the buffers and strings that it holds outside of it. Takes a microsecond. */
  usedBytes(): number;
  /** Blocks the thread for a time that grows with the heap. */
  collectGarbage(): void;
}
