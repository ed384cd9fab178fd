export type ProgramState =
  /** It hasn't been started yet, or confetd is stopping. */
  | { readonly is: 'stopped'; readonly pid?: undefined }
  | { readonly is: 'running' | 'restarting'; readonly pid: number }
  /** It has exited by itself. Unless a reload that is under way starts it again, confetd exits too. */
  | { readonly is: 'exited'; readonly pid: number | undefined; readonly reason: string };

/** The supervised command, as services see it. It belongs to the main thread, and so outlives a renderer. */
export interface SupervisedProgram {
  state(): Promise<ProgramState>;
  /**
   * Resolves once all of its processes have exited and it has been started again. Does nothing if it is `stopped`.
   * `beforeStart` runs between the exit and the start, and must not reject.
   */
  restart(beforeStart?: () => Promise<void>): Promise<void>;
  signal(signal: NodeJS.Signals): Promise<void>;
}
