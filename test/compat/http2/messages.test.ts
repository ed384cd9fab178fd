import { DATA, frame } from '../../unit/server/http2-wire.js';
import { describeCases, OK } from './conformance.js';
import { END_HEADERS, END_STREAM } from './connection.js';
import { type Field, fields, headers, RANGE, RANGE_K, request } from './request.js';

/** A server may send a response to a malformed request before resetting its stream (RFC 9113, section 8.1.1). */
const MALFORMED = 'RST_STREAM PROTOCOL_ERROR | HTTP 400';

const body = (flags = 0) => frame(DATA, flags, 1, RANGE_K);
const trailers = (pairs: readonly Field[], flags = END_STREAM) => headers(1, pairs, END_HEADERS | flags);
const withFields = (title: string, pairs: readonly Field[], expected = MALFORMED) => ({
  title,
  sent: request(1, pairs),
  expected,
});

describeCases('messages (RFC 9113, section 8.1)', [
  { title: 'trailers', sent: [headers(1), body(), trailers([['x-checksum', '1']])], expected: OK },
  {
    title: 'trailers without END_STREAM',
    sent: [headers(1), body(), trailers([['x-checksum', '1']], 0)],
    expected: MALFORMED,
  },
  {
    title: 'a pseudo-header field in trailers',
    sent: [headers(1), body(), trailers([[':method', 'POST']])],
    expected: MALFORMED,
  },
  {
    title: 'content-length as long as the body',
    sent: request(1, fields({ 'content-length': String(RANGE_K.length) })),
    expected: OK,
  },
  withFields('a body longer than content-length', fields({ 'content-length': '7' })),
  withFields('a body shorter than content-length', fields({ 'content-length': '9' })),
  withFields('a non-numeric content-length', fields({ 'content-length': 'x' })),
  withFields('two different values of content-length', [
    ...fields({ 'content-length': '8' }),
    ['content-length', '9'],
  ]),
  {
    title: 'a body in several frames, shorter than content-length',
    sent: [headers(1, fields({ 'content-length': '20' })), body(), body(END_STREAM)],
    expected: MALFORMED,
  },
]);

describeCases('header fields (RFC 9113, section 8.2)', [
  withFields('any other field', fields({ 'x-other': 'a\x80\xff b' }), OK),
  withFields('an upper-case name', fields({ 'X-Upper': 'a' })),
  withFields('an empty name', fields({ '': 'a' })),
  ...([' ', '\0', '\n', ':', '\x7f', '\xe4'] as const).map((character) =>
    withFields(`a name that contains ${JSON.stringify(character)}`, fields({ [`x-a${character}b`]: 'a' })),
  ),
  ...(['\0', '\r', '\n'] as const).map((character) =>
    withFields(`a value that contains ${JSON.stringify(character)}`, fields({ 'x-a': `a${character}b` })),
  ),
  ...([' a', 'a ', '\ta'] as const).map((value) =>
    withFields(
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
  }).map(([name, value]) => withFields(`${name}: ${value}`, fields({ [name]: value }))),
]);

describeCases('pseudo-header fields (RFC 9113, section 8.3)', [
  ...[':method', ':scheme', ':path'].flatMap((name) => [
    withFields(`no ${name}`, fields({ [name]: undefined })),
    withFields(`${name} twice`, [[name, 'POST'], ...RANGE]),
  ]),
  withFields('an empty :path', fields({ ':path': '' })),
  withFields(
    ':path without a slash',
    fields({ ':path': 'etcdserverpb.KV/Range' }),
    `${MALFORMED} | grpc-status 12`,
  ),
  withFields(':authority twice', [[':authority', 'other'], ...RANGE]),
  withFields('no :authority, but host', [...fields({ ':authority': undefined }), ['host', 'test']], OK),
  withFields('a host that isn’t :authority', fields({ host: 'other' }), `${MALFORMED} | ${OK}`),
  withFields('an unknown pseudo-header field', [[':unknown', 'a'], ...RANGE]),
  withFields('a pseudo-header field of responses', [[':status', '200'], ...RANGE]),
  withFields('a pseudo-header field after others', [...fields({ ':path': undefined }), [':path', '/a/b']]),
  withFields('CONNECT with :scheme and :path', fields({ ':method': 'CONNECT' }), `${MALFORMED} | HTTP 405`),
]);
