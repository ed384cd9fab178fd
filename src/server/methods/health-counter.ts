import type { Registry } from '../metrics-registry/registry.ts';

type CountAnswer = (healthy: boolean) => void;

const counters = new WeakMap<Registry, CountAnswer>();

/** Returns a function that counts an answer of `/health`. All listeners of a member share the counters. */
export function healthCounter(registry: Registry): CountAnswer {
  return counters.getOrInsertComputed(registry, () => registerCounters(registry));
}

function registerCounters(registry: Registry): CountAnswer {
  let successes = 0;
  let failures = 0;
  const counter = (name: string, help: string, read: () => number) =>
    registry.counter({ name, help }, () => [[read()]]);
  counter('etcd_server_health_success', 'How often /health has succeeded.', () => successes);
  counter('etcd_server_health_failures', 'How often /health has failed.', () => failures);
  return (healthy) => {
    if (healthy) successes++;
    else failures++;
  };
}
