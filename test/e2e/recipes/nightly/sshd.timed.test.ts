import { mkdirSync } from 'node:fs';
import { connect } from 'node:net';
import { run } from '../../../support/child.ts';
import { describeRecipe } from '../recipe-suite.ts';

describeRecipe({
  recipe: 'sshd',
  program: 'sshd',
  harmless: ['missing include'],
  prepare: async ({ directory, file, program }) => {
    // Debian's unit would create this directory.
    mkdirSync('/run/sshd', { recursive: true });
    await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', `${directory}/host.key`]);
    return {
      settings: { config: file, pid_file: `${directory}/sshd.pid` },
      start: [program, '-D', '-f', file, '-E', `${directory}/sshd.log`],
      config: ({ serial, port, include }) => `
ListenAddress 127.0.0.1:${port}
HostKey ${directory}/host.key
PidFile ${directory}/sshd.pid
VersionAddendum ${serial}
${include === undefined ? '' : `Include ${include}`}
`,
      query: (port) => readBanner(port),
    };
  },
});

/** Returns the number at the end of the server's SSH banner. */
function readBanner(port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, '127.0.0.1');
    socket.setTimeout(1_000, () => socket.destroy(new Error('no greeting')));
    socket.once('error', reject);
    socket.once('data', (line) => {
      socket.destroy();
      resolve(Number(/ (\d+)\r\n/.exec(line.toString())?.[1]));
    });
  });
}
