/** How far this process has got with cleaning up after earlier ones at a destination, and what it has found. */
export class Takeover {
  #state: 'due' | 'reloadDue' | 'done' = 'due';
  #wasMarked = false;

  get isDone(): boolean {
    return this.#state === 'done';
  }

  /** Whether an earlier process has marked the file as rendered. Without a state directory, nothing else shows that. */
  get wasMarked(): boolean {
    return this.#wasMarked;
  }

  /** Returns true only once, unless {@link onFailed} follows. That caller cleans up. */
  begin(): boolean {
    return this.#advance('due');
  }

  onFailed(): void {
    this.#state = 'due';
  }

  /** A reload was marked as due, or an interrupted change was undone that the service may have loaded. */
  onReloadDue(): void {
    this.#state = 'reloadDue';
  }

  onMarkRead(isMarked: boolean): void {
    this.#wasMarked = isMarked;
  }

  /** Returns true once after {@link onReloadDue}. That caller records the due reload. */
  takeDueReload(): boolean {
    return this.#advance('reloadDue');
  }

  #advance(from: 'due' | 'reloadDue'): boolean {
    if (this.#state !== from) return false;
    this.#state = 'done';
    return true;
  }
}
