import { once } from 'node:events';
import { connect } from 'node:net';
import { describeRecipe } from '../recipe-suite.ts';

describeRecipe({
  recipe: 'mosquitto',
  program: 'mosquitto',
  prepare: ({ directory, file, program }) => ({
    settings: {
      config: file,
      pid_file: `${directory}/mosquitto.pid`,
      log_file: `${directory}/mosquitto.log`,
    },
    start: [program, '-c', file],
    config: ({ serial, port, include }) => `
listener ${port} 127.0.0.1
allow_anonymous true
pid_file ${directory}/mosquitto.pid
log_dest file ${directory}/mosquitto.log
auto_id_prefix answer-${serial}-
${include === undefined ? '' : `acl_file ${include}`}
`,
    query: async (port) => Number(/answer-(\d+)-/.exec(await assignedName(port))?.[1]),
  }),
});

/**
 * Connects with MQTT 5 without a client ID, and returns the response, which contains the ID that the broker assigned.
 */
async function assignedName(port: number): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.setTimeout(1_000, () => socket.destroy(new Error('no answer')));
  // CONNECT with a clean start, a keep-alive of 10 s, no properties and an empty client identifier.
  socket.write(Buffer.from([0x10, 13, 0, 4, ...Buffer.from('MQTT'), 5, 2, 0, 10, 0, 0, 0]));
  const [response] = await once(socket, 'data');
  socket.destroy();
  return String(response);
}
