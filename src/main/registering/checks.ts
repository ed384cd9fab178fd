import type { Clock } from '../../io/clock.js';
import type { Check } from '../../register/types.js';
import { linuxHost } from '../../service/linux/host.js';
import { probe } from '../../service/probe.js';
import type { Probe } from '../../service/types.js';

/** Makes the checks of registered services. Each is a single attempt: the registration counts the failures. */
export function checks(clock: Clock): (spec: Probe) => Check {
  const host = linuxHost(clock);
  const { signal } = new AbortController();
  return (spec) => async () => {
    const { ok, text } = await probe(spec, host, signal, 1);
    return ok ? undefined : text;
  };
}
