import type { Registry } from './registry.ts';

/** Registers etcd's names for two of the process's default metrics, which exist only on Linux. */
export function registerFileDescriptorMetrics(registry: Registry): void {
  for (const [name, help, original] of [
    ['os_fd_used', 'Open file descriptors.', 'process_open_fds'],
    ['os_fd_limit', 'Limit of open file descriptors.', 'process_max_fds'],
  ] as const) {
    registry.gauge({ name, help }, async () => {
      const value = await readGauge(original);
      return value === undefined ? [] : [[value]];
    });
  }
}

/** Undefined where the system doesn't say. */
export function fileDescriptorLimit(): Promise<number | undefined> {
  return readGauge('process_max_fds');
}

async function readGauge(name: string): Promise<number | undefined> {
  return await (await import('./prometheus.ts')).readProcessGauge(name);
}
