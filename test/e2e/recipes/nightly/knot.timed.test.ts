import { asUser } from '../as-user.ts';
import { queryDns } from '../query.ts';
import { describeRecipe } from '../recipe-suite.ts';
import { writeZones } from './zones.ts';

describeRecipe({
  recipe: 'knot',
  program: 'knotd',
  prepare: ({ directory, file, program }) => {
    writeZones(directory);
    return {
      settings: { config: file, pid_file: `${directory}/knot.pid` },
      start: [...asUser('knot'), program, '-c', file],
      config: ({ serial, port, include }) => `
server:
    rundir: "${directory}"
    listen: 127.0.0.1@${port}
    udp-workers: 1
    tcp-workers: 1
    background-workers: 1
database:
    storage: "${directory}"
zone:
  - domain: test
    storage: "${directory}"
    file: "${serial}.zone"
${include === undefined ? '' : `include: "${include}"`}
`,
      query: queryDns,
    };
  },
});
