import { Counter, type Registry } from 'prom-client';

/** Returns a function that counts an answer of `/health`. All listeners of a member share the counters. */
export function healthCounter(registry: Registry): (healthy: boolean) => void {
  const counter = (name: string, help: string) =>
    (registry.getSingleMetric(name) as Counter | undefined) ??
    new Counter({ name, help, registers: [registry] });
  const successes = counter('etcd_server_health_success', 'Number of times that /health has succeeded.');
  const failures = counter('etcd_server_health_failures', 'Number of times that /health has failed.');
  return (healthy) => (healthy ? successes : failures).inc();
}
