import type { Activation } from '../../../src/render/service/service.js';

/** Returns an activation that passes each operation to `activation` through `call`, except for the `replaced` ones. */
export function forwarding(
  activation: Activation,
  replaced: Partial<Activation>,
  call = <T>(_name: string, operation: () => Promise<T>): Promise<T> => operation(),
): Activation {
  return {
    checksFirst: activation.checksFirst,
    first: activation.first,
    update: () => call('update', () => activation.update()),
    reload: () => call('reload', () => activation.reload()),
    restart: () => call('restart', () => activation.restart()),
    stopAndStart: () => call('stopAndStart', () => activation.stopAndStart()),
    start: () => call('start', () => activation.start()),
    prove: () => call('prove', () => activation.prove()),
    monitor: () => call('monitor', () => activation.monitor()),
    setCheckMs: (checkMs) => activation.setCheckMs(checkMs),
    end: () => call('end', () => activation.end()),
    cancel: () => call('cancel', () => activation.cancel()),
    ...replaced,
  };
}
