import { stateText } from '../../../proto/index.ts';
import { displayOutput } from '../../api/bytes.ts';
import { groupHooks } from '../../model/hooks.ts';
import type { HostView } from '../../model/host.ts';
import { formatList } from '../../model/text.ts';
import { StatusBadge } from '../badge.tsx';
import { Records } from '../records.tsx';

const MAX_HOOKS = 50;

/** The hooks of these hosts; nothing if they have none. */
export function Hooks({ views }: { readonly views: readonly HostView[] }) {
  const hooks = groupHooks(views);
  if (hooks.length === 0) return null;
  const rows = hooks.slice(0, MAX_HOOKS).map(({ name, subtrees, states }) => [
    displayOutput(name),
    <code key="keys">{displayOutput(formatList(subtrees.map((subtree) => subtree || '/')))}</code>,
    states.map(({ badge, hosts }) => (
      <div key={badge}>
        <StatusBadge badge={badge}>
          {stateText(badge)}
          {views.length > 1 && ` on ${formatList(hosts)}`}
        </StatusBadge>
      </div>
    )),
  ]);
  return (
    <section>
      <h2>Hooks</h2>
      <Records label="Hooks" columns={['Hook', 'Keys', 'State']} rows={rows} />
      {hooks.length > MAX_HOOKS && <p class="muted">and {hooks.length - MAX_HOOKS} more: see each host</p>}
    </section>
  );
}
