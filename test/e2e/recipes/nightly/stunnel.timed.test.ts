import { connect } from 'node:tls';
import { run } from '../../../support/child.ts';
import { describeRecipe } from '../recipe-suite.ts';

describeRecipe({
  recipe: 'stunnel',
  program: 'stunnel',
  prepare: async ({ directory, file, program }) => {
    const certificate = ['-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'];
    const paths = ['-keyout', `${directory}/key.pem`, '-out', `${directory}/certificate.pem`];
    await run('openssl', ['req', ...certificate, '-subj', '/CN=test', ...paths]);
    return {
      settings: { config: file, pid_file: `${directory}/stunnel.pid`, log_file: `${directory}/stunnel.log` },
      start: [program, file],
      config: ({ serial, port, include }) => `
foreground = yes
pid = ${directory}/stunnel.pid
output = ${directory}/stunnel.log
${include === undefined ? '' : `include = ${include}`}
[answer]
accept = 127.0.0.1:${port}
cert = ${directory}/certificate.pem
key = ${directory}/key.pem
exec = /bin/echo
execArgs = echo ${serial}
`,
      query: numberOverTls,
    };
  },
});

/** The number that the server sends first. */
function numberOverTls(port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    const socket = connect({ port, host: '127.0.0.1', rejectUnauthorized: false });
    socket.setTimeout(1_000, () => socket.destroy(new Error('no answer')));
    socket.once('error', reject);
    socket.once('close', () => reject(new Error('closed without an answer')));
    socket.once('data', (text) => {
      resolve(Number(text.toString()));
      socket.destroy();
    });
  });
}
