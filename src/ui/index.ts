/**
 * The web page at /ui: a Preact application that shows the files of all hosts, and browses and edits keys. It runs in the
 * browser and calls only the JSON gateway of the member that serves it, with the signed-in user's token, so the daemon
 * authorizes it like any other client. All that it knows of other hosts comes from their reports in the store.
 *
 * Data flows one way. live.ts watches and polls through api/, and writes the signals in state.ts. The pure functions in
 * model/ derive what to show, and the components in views/ render it. Every write of a key is a compare-and-swap, so it
 * never overwrites a change that the user hasn't seen. Start with state.ts, then read live.ts and page.tsx.
 *
 * This file is the entry point of the browser's bundle (build.ts). No other module imports src/ui.
 */

import { takePageToken } from './api/page-token.ts';
import { maintainConnection, reconnect } from './live.ts';
import { guardOverrides } from './overrides.ts';
import { mountPage } from './page.tsx';
import { guardPendingEdits } from './pending-edits.ts';
import { onHashChange } from './route.ts';
import { trackUser } from './sign-out.ts';

takePageToken();
void maintainConnection();
guardPendingEdits();
guardOverrides();
trackUser();
addEventListener('hashchange', () => {
  if (takePageToken()) reconnect();
  onHashChange();
});
// The watch may not notice that its connection died while a laptop was asleep.
addEventListener('online', reconnect);
// Lets the browser paint the static header while the first requests are in flight. A hidden tab is never painted.
if (document.hidden) mountPage();
else requestAnimationFrame(() => setTimeout(mountPage));
