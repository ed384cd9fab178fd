import { createHmac, hash } from 'node:crypto';
import { bytesOf } from '../../../lib/text/index.js';
import { define } from '../function.js';

/** Hash functions with hexadecimal results. */
export const hashFunctions = [
  define('sha256sum', ['text'], 'text', (_, text) => hash('sha256', bytesOf(text))),
  define('sha256Hex', ['text'], 'text', (_, text) => hash('sha256', bytesOf(text))),
  define('md5sum', ['text'], 'text', (_, text) => hash('md5', bytesOf(text))),
  define('hmacSHA256Hex', ['text', 'text'], 'text', (_, message, key) =>
    createHmac('sha256', bytesOf(key)).update(bytesOf(message)).digest('hex'),
  ),
];
