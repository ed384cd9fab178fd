import { createServices } from '../../../src/services/services.ts';
import type { ServiceResult, ServiceSpec } from '../../../src/services/types.ts';
import { activate, type TestChange } from '../../support/activate.ts';
import { CONFIG, FakeWebServer, webSpec } from './fake-web-server.ts';
import { SimulatedHost } from './simulated-host.ts';

export let host: SimulatedHost;
export let web: FakeWebServer;
export let spec: ServiceSpec;
export let services: ReturnType<typeof createServices>;

/** Creates a new host with one service; to be called before each test. */
export function newHost(): void {
  host = new SimulatedHost();
  host.start('init', { pid: 1, parent: 0 });
  web = new FakeWebServer(host);
  spec = webSpec;
  services = createServices(host);
}

/** As after a restart of confetd, which knows nothing of the service then. */
export function forgetServices(): void {
  services = createServices(host);
}

export function setSpec(other: ServiceSpec): void {
  spec = other;
}

export const filesWith = (text: string) => [
  { dest: CONFIG, before: Buffer.from(host.texts.get(CONFIG) ?? ''), after: Buffer.from(text) },
];

export function apply(text: string, more: Partial<TestChange> = {}, signal = new AbortController().signal) {
  const files = filesWith(text);
  host.texts.set(CONFIG, text);
  return host.finish(activate(services(spec), { files, purpose: 'change', checkMs: 0, ...more }, signal));
}

/** Like {@link apply}, but prepares the change before it replaces the file, as the engine does. */
export async function prepareAndApply(text: string, more: Partial<TestChange> = {}) {
  const files = filesWith(text);
  const preparation = await host.finish(services(spec).prepare(files, more.probes));
  host.texts.set(CONFIG, text);
  const change = { files, purpose: 'change', checkMs: 0, ...more } as const;
  return host.finish(activate(services(spec), change, new AbortController().signal, preparation));
}

export const steps = ({ steps }: ServiceResult) =>
  steps.map(({ type, ok, text }) => `${ok ? '+' : '-'} ${type}: ${text}`);
