import { DATA, frame } from '../../unit/server/http2-wire.js';
import { check, OK } from './cases.js';
import { END_HEADERS, END_STREAM } from './connection.js';
import { type Field, fields, headers, RANGE, RANGE_K, request } from './request.js';

/** A malformed request may be answered before its stream is reset (RFC 9113, section 8.1.1). */
const MALFORMED = 'RST_STREAM PROTOCOL_ERROR | HTTP 400';

const body = (flags = 0) => frame(DATA, flags, 1, RANGE_K);
const trailers = (pairs: readonly Field[], flags = END_STREAM) => headers(1, pairs, END_HEADERS | flags);
const refused = (what: string, pairs: readonly Field[], expected = MALFORMED) => ({
  what,
  sent: request(1, pairs),
  expected,
});

check('messages (RFC 9113, section 8.1)', [
  { what: 'trailers', sent: [headers(1), body(), trailers([['x-checksum', '1']])], expected: OK },
  {
    what: 'trailers without END_STREAM',
    sent: [headers(1), body(), trailers([['x-checksum', '1']], 0)],
    expected: MALFORMED,
  },
  {
    what: 'a pseudo-header field in trailers',
    sent: [headers(1), body(), trailers([[':method', 'POST']])],
    expected: MALFORMED,
  },
  {
    what: 'content-length as long as the body',
    sent: request(1, fields({ 'content-length': String(RANGE_K.length) })),
    expected: OK,
  },
  refused('a body longer than content-length', fields({ 'content-length': '7' })),
  refused('a body shorter than content-length', fields({ 'content-length': '9' })),
  refused('content-length that is no number', fields({ 'content-length': 'x' })),
  refused('two different values of content-length', [
    ...fields({ 'content-length': '8' }),
    ['content-length', '9'],
  ]),
  {
    what: 'a body in several frames, shorter than content-length',
    sent: [headers(1, fields({ 'content-length': '20' })), body(), body(END_STREAM)],
    expected: MALFORMED,
  },
]);

check('header fields (RFC 9113, section 8.2)', [
  refused('any other field', fields({ 'x-other': 'a\x80\xff b' }), OK),
  refused('an upper-case name', fields({ 'X-Upper': 'a' })),
  refused('an empty name', fields({ '': 'a' })),
  ...([' ', '\0', '\n', ':', '\x7f', '\xe4'] as const).map((character) =>
    refused(`a name that contains ${JSON.stringify(character)}`, fields({ [`x-a${character}b`]: 'a' })),
  ),
  ...(['\0', '\r', '\n'] as const).map((character) =>
    refused(`a value that contains ${JSON.stringify(character)}`, fields({ 'x-a': `a${character}b` })),
  ),
  ...([' a', 'a ', '\ta'] as const).map((value) =>
    refused(
      `white space around a value: ${JSON.stringify(value)}`,
      fields({ 'x-a': value }),
      `${MALFORMED} | ${OK}`,
    ),
  ),
  ...Object.entries({
    connection: 'keep-alive',
    'proxy-connection': 'keep-alive',
    'keep-alive': 'timeout=5',
    'transfer-encoding': 'chunked',
    upgrade: 'h2c',
    te: 'gzip',
  }).map(([name, value]) => refused(`${name}: ${value}`, fields({ [name]: value }))),
]);

check('pseudo-header fields (RFC 9113, section 8.3)', [
  ...[':method', ':scheme', ':path'].flatMap((name) => [
    refused(`no ${name}`, fields({ [name]: undefined })),
    refused(`${name} twice`, [[name, 'POST'], ...RANGE]),
  ]),
  refused('an empty :path', fields({ ':path': '' })),
  refused(
    ':path without a slash',
    fields({ ':path': 'etcdserverpb.KV/Range' }),
    `${MALFORMED} | grpc-status 12`,
  ),
  refused(':authority twice', [[':authority', 'other'], ...RANGE]),
  refused('no :authority, but host', [...fields({ ':authority': undefined }), ['host', 'test']], OK),
  refused('a host that isn’t :authority', fields({ host: 'other' }), `${MALFORMED} | ${OK}`),
  refused('an unknown pseudo-header field', [[':unknown', 'a'], ...RANGE]),
  refused('a pseudo-header field of responses', [[':status', '200'], ...RANGE]),
  refused('a pseudo-header field after others', [...fields({ ':path': undefined }), [':path', '/a/b']]),
  refused('CONNECT with :scheme and :path', fields({ ':method': 'CONNECT' }), `${MALFORMED} | HTTP 405`),
]);
