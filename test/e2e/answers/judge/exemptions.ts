/** The answers that are wrong or unhelpful, but documented. Each use is counted. `page` is a path below docs/. */
export const EXEMPTIONS = {
  /** The cause of a failure is gone, but the next attempt hasn't ended. */
  'file awaits its retry': {
    page: 'explanation/life-of-a-file.md',
    says: 'are also retried on a timer',
  },
  'hook awaits its retry': {
    page: 'explanation/life-of-a-file.md',
    says: 'A hook keeps its schedule, unless you run `confetctl retry`',
  },
  /** The test runs the advised `retry` instead of waiting. */
  'retry is far off': {
    page: 'explanation/reloads.md',
    says: 'with delays that grow to an hour',
  },
  'rejected content needs retry': {
    page: 'reference/states.md',
    says: 'only if the cause may lie outside the file',
  },
  'stopped service keeps the last good file': {
    page: 'explanation/life-of-a-file.md',
    says: 'While the service is stopped, the last good file stays, and its state is failed',
  },
  'rolled back with another file': {
    page: 'known-limits.md',
    says: 'The wait then reports all as rolled back',
  },
  'slow status shows what it last knew': {
    page: 'known-limits.md',
    says: 'An overloaded host shows what it last knew about a service',
  },
  'confetd is starting the service': {
    page: 'reference/states.md',
    says: 'While confetd starts the service again, its files are `Unverified` instead',
  },
  'busy status misses a new link': {
    page: 'reference/states.md',
    says: 'for `status` unless it is busy with the service',
  },
  'rollback misses a deletion': {
    page: 'reference/states.md',
    says: 'After a restart, confetd only knows the keys that exist, so the suggestion misses a deletion',
  },
  "drain can't observe nginx": {
    page: 'reference/waits.md',
    says: "A load balancer that confetd can't observe fails the drain",
  },
  'readiness misses an edit by hand': {
    page: 'how-to/troubleshoot.md',
    says: 'An edit by hand shows in health checks and metrics only after',
  },
} as const;

export type Exemption = keyof typeof EXEMPTIONS;
