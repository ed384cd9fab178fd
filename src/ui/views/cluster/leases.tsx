import { useSignal } from '@preact/signals';
import { type ByteString, type KeyRange, RESERVED, withoutReserved } from '../../../lib/index.ts';
import { encodeUtf8 } from '../../api/bytes.ts';
import { serverTime } from '../../api/gateway.ts';
import { fetchLeases, type Lease, type LeaseList, MAX_SEARCHED_KEYS } from '../../api/leases.ts';
import { clampToDirectory } from '../../key-tree.ts';
import { session } from '../../state.ts';
import { ErrorAlert, Search, setTo } from '../controls.tsx';
import { useAsync } from '../hooks.ts';
import { KeyLink } from '../key-link.tsx';
import { Records } from '../records.tsx';
import { Time } from '../time.tsx';

const MAX_LISTED_KEYS = 10;
const TYPING_DELAY_MS = 200;

/** The leases of the keys that the user may read. Renewals cause no event, so the list is loaded only on request. */
export function Leases() {
  const prefix = useSignal('');
  const refreshCount = useSignal(0);
  const readable = session.value?.access.readable ?? [];
  const { value, error } = useAsync(
    async () => ({
      ...(await fetchLeases(searchedRanges(readable, encodeUtf8(prefix.value.trim())))),
      at: serverTime(),
    }),
    [prefix.value, refreshCount.value, JSON.stringify(readable)],
    prefix.value === '' ? 0 : TYPING_DELAY_MS,
  );
  return (
    <section>
      <div class="section-header">
        <h2>Leases</h2>
        {value !== undefined && (
          <small>
            as of <Time at={value.at} />
          </small>
        )}
        <button type="button" class="text" onClick={setTo(refreshCount, refreshCount.value + 1)}>
          Refresh
        </button>
        <Search label="Prefix of the keys" text={prefix} />
      </div>
      <ErrorAlert text={error} />
      {value !== undefined ? <LeaseTable list={value} /> : error === '' && <p class="muted">Loading …</p>}
    </section>
  );
}

/** Each host has a lease in the reserved keys. These would crowd out the others, so they must be asked for. */
function searchedRanges(readable: readonly KeyRange[], prefix: ByteString): readonly KeyRange[] {
  if (prefix === '') return readable.flatMap(withoutReserved);
  const ranges = readable
    .map((range) => (range.end === '' ? range : clampToDirectory(prefix, range)))
    .filter(({ key, end }) => key.startsWith(prefix) && (end === '' || key < end));
  return prefix.startsWith(RESERVED.key) ? ranges : ranges.flatMap(withoutReserved);
}

function LeaseTable({ list: { leases, more, isTruncated } }: { readonly list: LeaseList }) {
  const rows = leases.map((lease) => [
    <code key="id">{lease.id}</code>,
    `${lease.remainingTtl.toLocaleString('en')} of ${lease.grantedTtl.toLocaleString('en')} s`,
    <LeaseKeys key="keys" lease={lease} />,
  ]);
  return (
    <>
      {rows.length > 0 && <Records label="Leases" columns={['Lease', 'Time left', 'Keys']} rows={rows} />}
      <p class="muted">
        {isTruncated && `Only the first ${MAX_SEARCHED_KEYS.toLocaleString('en')} keys were searched. `}
        {rows.length === 0 && 'No key with a lease was found. '}
        {more > 0 && `${more.toLocaleString('en')} more leases were found. `}
        {(isTruncated || more > 0) && 'Enter a prefix to see others. '}
        Leases without keys aren't listed.
      </p>
    </>
  );
}

function LeaseKeys({ lease: { keys } }: { readonly lease: Lease }) {
  return (
    <ul>
      {keys.slice(0, MAX_LISTED_KEYS).map((key) => (
        <li key={key}>
          <KeyLink name={key} />
        </li>
      ))}
      {keys.length > MAX_LISTED_KEYS && (
        <li class="muted">and {(keys.length - MAX_LISTED_KEYS).toLocaleString('en')} more</li>
      )}
    </ul>
  );
}
