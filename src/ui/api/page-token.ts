/** The key in localStorage, which only pages of this origin can read. Unlike a cookie, it isn't sent to other ports. */
const STORAGE_KEY = 'confetd-page-token';

/**
 * Moves the token of the link that --demo prints from the address bar to the browser's storage, where other tabs find
 * it too. Returns whether the URL had one.
 */
export function takePageToken(): boolean {
  const [, token] = /^#token=(\w*)/.exec(location.hash) ?? [];
  if (token === undefined) return false;
  localStorage.setItem(STORAGE_KEY, token);
  history.replaceState(null, '', location.pathname);
  return true;
}

export function pageTokenHeader(): Readonly<Record<string, string>> {
  const token = localStorage.getItem(STORAGE_KEY);
  return token === null ? {} : { 'confetd-page-token': token };
}

/** `none`: there is no token to compare with, because the daemon has printed no link or couldn't be asked. */
export type PageTokenState = 'valid' | 'invalid' | 'none';

export async function verifyPageToken(): Promise<PageTokenState> {
  try {
    const response = await fetch('/ui/token', {
      method: 'POST',
      headers: pageTokenHeader(),
      signal: AbortSignal.timeout(10_000),
    });
    const { state = 'none' } = (await response.json()) as { state?: PageTokenState };
    return state;
  } catch {
    return 'none';
  }
}
