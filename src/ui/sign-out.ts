// Any module may hold what a user has seen, so the next user always gets a newly loaded page.

import { effect, signal } from '@preact/signals';
import { endToken, forgetToken } from './api/session.ts';
import { reconnect } from './live.ts';
import { dropUnsaved, hasUnsaved } from './pending-edits.ts';
import { session } from './state.ts';

const RETRY_MS = 1_000;

/** Set from the click on "Sign out" until the page is loaded again. The page then shows no data. */
export const isSigningOut = signal(false);

/**
 * Clears the page at once, unless the user wants to keep unsaved changes. As soon as the host responds, ends the token
 * and loads the page again.
 */
export async function signOut(): Promise<void> {
  if (hasUnsaved() && !confirm('Sign out, and discard your unsaved changes?')) return;
  const token = forgetToken();
  isSigningOut.value = true;
  dropUnsaved();
  // The fragment names a key or a file.
  history.replaceState(null, '', location.pathname);
  reconnect();
  while (!(await endToken(token))) await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  location.reload();
}

/** The user whose data this page has loaded. */
let owner: string | undefined;

/** Keeps `owner` up to date. */
export function trackUser(): void {
  effect(() => {
    owner = session.value?.user ?? owner;
  });
}

/** Shows the page to a user who has just signed in. Pending edits outlast an expired session of the same user. */
export function startSession(user: string): void {
  if (owner === undefined || owner === user) {
    reconnect();
    return;
  }
  dropUnsaved();
  history.replaceState(null, '', location.pathname);
  location.reload();
}
