import { asUser } from '../../../e2e/recipes/as-user.ts';
import { queryDns } from '../../../e2e/recipes/query.ts';
import { describeRecipe } from '../../../e2e/recipes/recipe-suite.ts';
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
