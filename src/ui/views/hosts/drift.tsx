import { variantsOf } from '../../../fleet/index.ts';
import { displayOutput } from '../../api/bytes.ts';
import type { HostView } from '../../model/host.ts';
import { formatList } from '../../model/text.ts';

const MAX_VARIANTS = 10;

const FIELDS = [
  { field: 'version', one: 'confetd', several: 'versions of confetd' },
  { field: 'digest', one: 'Configuration', several: 'configurations (conf.d and the templates)' },
] as const;

/** The versions of confetd and the digests of the configuration, and the hosts that have each if they differ. */
export function Drift({ views }: { readonly views: readonly HostView[] }) {
  const hosts = views.map(({ host }) => host);
  const fields = FIELDS.map((texts) => ({ ...texts, variants: variantsOf(hosts, texts.field) }));
  const common = fields.flatMap(({ one, variants }) =>
    variants.length === 1 ? `${one} ${variants[0]?.value}.` : [],
  );
  return (
    <>
      {common.length > 0 && <p class="muted">{displayOutput(common.join(' '))}</p>}
      {fields
        .filter(({ variants }) => variants.length > 1)
        .map(({ field, several, variants }) => (
          <details key={field}>
            <summary>
              The hosts have {variants.length} different {several}
            </summary>
            <ul class="list">
              {/* The rarest ones are those to look at. */}
              {[...variants.slice(0, 1), ...variants.slice(1).slice(1 - MAX_VARIANTS)].map(
                ({ value, hosts }) => (
                  <li key={value}>
                    <code>{displayOutput(value)}</code> <span>{formatList(hosts)}</span>
                  </li>
                ),
              )}
            </ul>
          </details>
        ))}
    </>
  );
}
