import type { HookStatus } from '../../proto/generated/render.ts';
import type { StatusPoller } from '../methods/render-status.ts';
import type { Registry } from '../metrics-registry/registry.ts';

/** Registers the metrics of each hook. Counters restart with the renderer. */
export function registerHookMetrics(registry: Registry, poller: StatusPoller): void {
  type Read = (hook: HookStatus) => number;
  const register = (type: 'gauge' | 'counter', name: string, help: string, read: Read): void =>
    registry[type]({ name: `confetd_hook_${name}`, help, labelNames: ['hook'] }, async () =>
      (await poller.get()).hooks.map((hook) => [read(hook), { hook: hook.name }]),
    );
  register('gauge', 'backlog', 'Changes yet to be processed.', (hook) => hook.backlog);
  register('counter', 'runs_total', 'Runs on this host.', (hook) => hook.runs);
  register('counter', 'failures_total', 'Failed runs.', (hook) => hook.failures);
  register('counter', 'gaps_total', 'How often the hook may have missed changes.', (hook) => hook.gaps);
  register('counter', 'skipped_total', 'Changes that an operator has skipped.', (hook) => hook.skipped);
}
