import type { ByteString } from '../../lib/index.js';
import { inLine } from '../model/bytes.js';
import { linkTo } from '../route.js';

/** The name of a key, which leads to its value and its history. */
export function KeyLink({ name }: { readonly name: ByteString }) {
  return (
    <a {...linkTo({ view: 'keys', key: name })}>
      <code>{inLine(name)}</code>
    </a>
  );
}
