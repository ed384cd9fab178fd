import { expect, test } from 'vitest';
import { connectError } from '../../../../src/store/transport/calls/connect-error.ts';

test.each([
  ['CERT_HAS_EXPIRED', 'certificate has expired', '--cert-file'],
  ['ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED', 'tlsv13 alert certificate required', '--key-file'],
  ['ERR_SSL_TLSV1_ALERT_UNKNOWN_CA', 'tlsv1 alert unknown ca', '--cert-file'],
])('the advice for %s names the flags for peer URLs and for client URLs', (code, text, flag) => {
  const { message } = connectError('https://a:2379', Object.assign(new Error(text), { code }));
  expect(message).toMatch(new RegExp(`^https://a:2379: the member.*--peer.*client URLs: .*${flag}`));
});
