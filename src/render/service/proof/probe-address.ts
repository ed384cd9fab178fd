/** The settings of a probe that are addresses: the name, a validator, and the expected format for error messages. */
export const PROBE_ADDRESSES = [
  ['http', isHttp, 'a URL such as "http://127.0.0.1/health"'],
  ['tcp', isAddress, 'HOST:PORT, such as "127.0.0.1:80"'],
] as const;

function isHttp(text: string): boolean {
  return /^https?:\/\//i.test(text) && URL.canParse(text);
}

function isAddress(text: string): boolean {
  const port = Number(/^(?:\[[0-9a-fA-F:.]+\]|[^\s:[\]]+):(\d{1,5})$/.exec(text)?.[1] ?? 0);
  return port > 0 && port < 65_536;
}
