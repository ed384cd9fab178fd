import { readFileSync } from 'node:fs';
import { fencesOf } from '../e2e/docs/resource-page.ts';
import { Child } from './child.ts';
import { claimPort, directoryWith } from './daemon.ts';
import { peer } from './peers.ts';

export const RULES = 'packaging/alerts.yml';

export type Prometheus = Awaited<ReturnType<typeof startPrometheus>>;

/** Starts Prometheus as docs/how-to/troubleshoot.md configures it, but it scrapes and evaluates each second. */
export async function startPrometheus(targets: readonly string[], rules = readFileSync(RULES, 'utf8')) {
  const page = readFileSync('docs/how-to/troubleshoot.md', 'utf8');
  const settings = (fencesOf(page).find(({ info }) => info === 'prometheus.yml')?.text ?? '')
    .replace(/targets: .*/, `targets: ${JSON.stringify(targets)}`)
    .replace('scrape_interval: 15s', 'scrape_interval: 1s');
  const cwd = directoryWith({
    'prometheus.yml': `global: { evaluation_interval: 1s }\n${settings}`,
    'alerts.yml': rules,
  });
  const endpoint = `127.0.0.1:${await claimPort()}`;
  const flags = [
    '--config.file=prometheus.yml',
    '--storage.tsdb.path=data',
    `--web.listen-address=${endpoint}`,
  ];
  return {
    process: new Child(peer('prometheus') ?? '', flags, { cwd }),
    /** Requests a path below /api/v1/. */
    async get<T>(path: string, parameters: Readonly<Record<string, string>> = {}): Promise<T> {
      const query = new URLSearchParams(parameters).toString();
      const response = await fetch(`http://${endpoint}/api/v1/${path}?${query}`);
      const { data, error } = (await response.json()) as { readonly data: T; readonly error?: string };
      if (error !== undefined) throw new Error(`${parameters.query}: ${error}`);
      return data;
    },
  };
}
