import { Resolver } from 'node:dns/promises';

const TIMEOUT_MS = 1_000;

/** The number in the body of a page, over a new connection. */
export async function askHttp(port: number, path = '/'): Promise<number> {
  const answer = await fetch(`http://127.0.0.1:${port}${path}`, {
    headers: { connection: 'close' },
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  return Number(await answer.text());
}

/** The number in the TXT record of `answer.test`. */
export async function askDns(port: number): Promise<number> {
  const resolver = new Resolver({ timeout: TIMEOUT_MS, tries: 1 });
  resolver.setServers([`127.0.0.1:${port}`]);
  return Number((await resolver.resolveTxt('answer.test')).flat().join(''));
}
