// Says what the page doesn't show to this user, and what would change that.

import { REPORTS_PERMISSION, RESERVED } from '../../lib/index.ts';
import { describeHidden, type HostView } from '../model/host.ts';
import { session } from '../state.ts';

/** Stands for the text or the diff of a file that the daemon hides from this user, although the file isn't sensitive. */
export function privateTextNote(): string {
  const { isAuthEnabled, access, readOnlyReason } = session.value ?? {};
  const remedy = !isAuthEnabled
    ? readOnlyReason === 'needs link'
      ? 'To see it, open the link that npm start or confetd --demo has printed.'
      : 'Only a user of the store can see it, and authentication is off: see docs/how-to/access.md.'
    : access?.allows('read', RESERVED.key, RESERVED.end)
      ? 'Only a user who may read all keys can see it.'
      : `It is only for ${REPORTS_PERMISSION}`;
  return `Not shown: the file may contain secrets of its host, such as passwords or variables. ${remedy}`;
}

/** Renders nothing if the user sees all files and hooks of the host. */
export function HiddenFiles({ view }: { readonly view: HostView }) {
  const hidden = describeHidden(view);
  if (hidden === '') return null;
  return (
    <p class="muted">
      You can't see the state of {hidden} on {view.host.name}, which your changes may affect. That takes
      permission to read all <code>keys</code> of a resource, or every key if it names none.
    </p>
  );
}
