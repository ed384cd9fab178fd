import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { eventually } from '../../../support/daemon.ts';
import { describeRecipe } from '../recipe-suite.ts';

let messages = 0;

describeRecipe({
  recipe: 'rsyslog',
  program: 'rsyslogd',
  prepare: ({ directory, file, program }) => ({
    settings: {
      config: file,
      pid_file: `${directory}/rsyslogd.pid`,
      log_file: `${directory}/syslog`,
      options: `-i ${directory}/rsyslogd.pid`,
    },
    start: [program, '-n', '-i', `${directory}/rsyslogd.pid`, '-f', file],
    config: ({ serial, port, include }) => `
global(processInternalMessages="on")
module(load="imtcp")
syslog.* action(type="omfile" file="${directory}/syslog")
template(name="answer" type="string" string="${serial} %msg%\\n")
input(type="imtcp" address="127.0.0.1" port="${port}" ruleset="answer")
ruleset(name="answer") { action(type="omfile" file="${directory}/answers" template="answer") }
${include === undefined ? '' : `include(file="${include}")`}
`,
    query: async (port) => {
      const marker = `message-${++messages}-`;
      const socket = connect(port, '127.0.0.1');
      socket.setTimeout(5_000, () => socket.destroy(new Error('rsyslog does not close the connection')));
      socket.end(`<14>Jan  1 00:00:00 test test: ${marker}\n`);
      // An rsyslog that stops before it has read the message resets the connection, which must fail the query.
      await once(socket.resume(), 'close');
      const line = await eventually(
        () => {
          const written = readFileSync(`${directory}/answers`, 'utf8');
          const found = written.split('\n').find((entry) => entry.includes(marker));
          if (found === undefined) throw new Error('not yet');
          return found;
        },
        { timeoutMs: 1_000 },
      );
      return Number.parseInt(line, 10);
    },
  }),
});
