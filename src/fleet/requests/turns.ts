/** The jobs of one group. */
interface Group<Job> {
  running: number;
  /** In the order of their arrival. */
  readonly waiting: Set<Job>;
}

/** Runs a limited number of jobs of each group at a time. The others wait their turn, and delay no other group. */
export class Turns<Job extends { readonly group: string }> {
  readonly #limit: number;
  readonly #run: (job: Job) => Promise<void>;
  readonly #groups = new Map<string, Group<Job>>();

  constructor(limit: number, run: (job: Job) => Promise<void>) {
    this.#limit = limit;
    this.#run = run;
  }

  /** The groups in which a further job would wait. */
  get full(): readonly string[] {
    return [...this.#groups.keys()].filter((name) => this.isFull(name));
  }

  isFull(name: string): boolean {
    return (this.#groups.get(name)?.running ?? 0) >= this.#limit;
  }

  add(job: Job): void {
    const group = this.#groups.getOrInsertComputed(job.group, () => ({ running: 0, waiting: new Set() }));
    if (group.running < this.#limit) this.#start(job, group);
    else group.waiting.add(job);
  }

  /** Drops a job that waits. A job that runs keeps its place until it has ended. */
  remove(job: Job): void {
    this.#groups.get(job.group)?.waiting.delete(job);
  }

  #start(job: Job, group: Group<Job>): void {
    group.running++;
    void this.#run(job).finally(() => {
      group.running--;
      const [next] = group.waiting;
      if (next !== undefined) {
        group.waiting.delete(next);
        this.#start(next, group);
      } else if (group.running === 0) this.#groups.delete(job.group);
    });
  }
}
