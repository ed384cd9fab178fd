import type { Clock } from '../../lib/io/index.ts';
import { linuxOs, type Probe, probe } from '../../services/index.ts';
import type { HealthCheck } from './health.ts';

/**
 * Returns a function that turns a probe (as in Kubernetes) into a health check. Each check is a single attempt; the
 * caller counts the failures.
 */
export function probeCheckFactory(clock: Clock): (spec: Probe) => HealthCheck {
  const os = linuxOs(clock);
  const { signal } = new AbortController();
  return (spec) => async () => {
    const { ok, text } = await probe(spec, os, signal, 1);
    return ok ? undefined : text;
  };
}
