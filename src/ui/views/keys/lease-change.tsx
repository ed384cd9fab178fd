import type { KeyWrite } from '../../api/kv.ts';
import { formatLease } from '../../api/leases.ts';

/** Says what a write does to the lease of its key. Renders nothing if the lease stays the same. */
export function LeaseChange({ lease, base }: Pick<KeyWrite, 'lease' | 'base'>) {
  if (lease === undefined || lease === (base?.lease ?? '0')) return null;
  return (
    <span class="muted">
      {lease === '0'
        ? ' (it loses its lease, and no longer expires)'
        : ` (it expires with the lease ${formatLease(lease)})`}
    </span>
  );
}
