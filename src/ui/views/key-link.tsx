import type { ByteString } from '../../lib/index.js';
import { displayLine } from '../api/bytes.js';
import { linkTo } from '../route.js';

/** A link to a key's value and history. */
export function KeyLink({ name }: { readonly name: ByteString }) {
  return (
    <a {...linkTo({ view: 'keys', key: name })}>
      <code>{displayLine(name)}</code>
    </a>
  );
}
