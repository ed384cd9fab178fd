import { truncatedList } from '../../../lib/text/index.ts';
import { detailOf, entry, run, type Variants } from './entry.ts';

const OLD_WORKERS = {
  memory: "reloads are delayed, because old workers use over a quarter of the service's memory",
  processes:
    'reloads are delayed, because old workers take over half of the processes that the service can start',
  noRoom: 'reloads wait until old workers exit, because the service is close to its limit of processes',
};

const APPLYING_SUMMARY = 'is being rendered, checked or reloaded';

/** The change will be applied without help. */
export const PENDING = {
  Applying: entry<{ slowTemplate?: string | undefined }>({
    summary: APPLYING_SUMMARY,
    quotes: 'nothing',
    message: ({ slowTemplate }) =>
      slowTemplate === undefined ? APPLYING_SUMMARY : `waits for its slow template ${slowTemplate}`,
  }),

  Debouncing: entry({ summary: 'waits until its keys are quiet (wait)', quotes: 'nothing' }),

  /**
   * Without a `limit`, the file waits for `min_reload_interval` or its default. `setting` is the one with which its service
   * ends old workers.
   */
  RateLimited: entry<{
    limit?: 'splay' | keyof typeof OLD_WORKERS | undefined;
    setting?: string | undefined;
  }>({
    summary: 'waits for the next reload',
    quotes: 'nothing',
    message: ({ limit, setting }) =>
      limit === undefined || limit === 'splay'
        ? `waits for ${limit === 'splay' ? 'reload_splay' : 'min_reload_interval'}`
        : `${OLD_WORKERS[limit]}. To end them sooner, ${setting ? `set or shorten ${setting}` : 'shorten the timeouts of connections'} in the service's configuration`,
  }),

  /** Each reload changes `keys`, which causes the next one. Without a `service`, it is `reload_cmd` that does. */
  ReloadLoop: entry<{ service?: string | undefined; keys: readonly string[] }>({
    summary: 'its reload seems to trigger itself',
    message: ({ service, keys }) =>
      `${service === undefined ? 'reload_cmd' : `the reload of ${service}`} seems to trigger itself, and is slowed down: each time it runs, ${keys.join(', ')} changes, which the file is rendered from`,
  }),

  RolloutWait: entry<{ rollout: string; detail: string }>({
    summary: 'waits for its turn in a rollout',
    quotes: 'names',
    message: detailOf,
  }),

  /** `host` is set if another host runs the hook. */
  HookRunning: entry<{ host?: string | undefined }>({
    summary: 'is running',
    otherSummary: ({ host }) => (host === undefined ? undefined : 'waits for another host'),
    message: ({ host }) =>
      host === undefined ? 'is running' : `waits while ${host || 'another host'} runs it`,
  }),

  /** The hook can't get its keys, or can't coordinate with other hosts. `detail` is unset while it starts. */
  HookWaiting: entry<{ detail?: string | undefined }>({
    summary: 'waits for its keys',
    message: ({ detail }) => (detail === undefined ? 'waits for its keys' : `waits for the store: ${detail}`),
  }),

  HookAwaitsFiles: entry({
    summary: 'waits until the files that read its changes have been applied (after_files)',
  }),

  /** `hosts` are the first of `count`. There are none until the hosts have been asked. */
  HookAwaitsHosts: entry<{ hosts: readonly string[]; count: number }>({
    summary: 'waits for the files of all hosts',
    quotes: 'names',
    message: ({ hosts, count }) =>
      `waits for the files of ${truncatedList(hosts, hosts.length, count) || 'all hosts'} (after_files)`,
    steps: (_, { dest }) => [run('The hook runs once they have the change. To run it now', 'accept', dest)],
  }),

  /** Each run of the hook changes `keys`, which causes the next one. */
  HookLoop: entry<{ keys: readonly string[] }>({
    summary: 'the hook seems to trigger itself',
    message: ({ keys }) =>
      `the hook seems to trigger itself, and is slowed down: each time it runs, ${keys.join(', ')} changes. Have it write outside of its keys, or narrow them`,
  }),
};

export type PendingReason = Variants<typeof PENDING>;
