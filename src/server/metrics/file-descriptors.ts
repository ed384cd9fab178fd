import { Gauge, type Registry } from 'prom-client';
import { registerSeries } from './series.js';

/** Registers etcd's names for two of the process's default metrics, which exist only on Linux. */
export function registerFileDescriptorMetrics(registry: Registry): void {
  for (const [name, help, original] of [
    ['os_fd_used', 'Number of open file descriptors.', 'process_open_fds'],
    ['os_fd_limit', 'Maximum number of open file descriptors.', 'process_max_fds'],
  ] as const) {
    registerSeries(registry, Gauge, { name, help }, async () => {
      const value = await readGauge(registry, original);
      return value === undefined ? [] : [[value]];
    });
  }
}

/** Undefined where the system doesn't say. */
export function fileDescriptorLimit(registry: Registry): Promise<number | undefined> {
  return readGauge(registry, 'process_max_fds');
}

async function readGauge(registry: Registry, name: string): Promise<number | undefined> {
  return (await registry.getSingleMetric(name)?.get())?.values[0]?.value;
}
