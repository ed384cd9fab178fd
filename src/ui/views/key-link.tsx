import type { ByteString } from '../../lib/index.ts';
import { displayLine } from '../api/bytes.ts';
import { linkTo } from '../route.ts';

/** A link to a key's value and history. */
export function KeyLink({ name }: { readonly name: ByteString }) {
  return (
    <a {...linkTo({ view: 'keys', key: name })}>
      <code>{displayLine(name)}</code>
    </a>
  );
}
