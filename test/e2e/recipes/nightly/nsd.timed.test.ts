import { queryDns } from '../query.ts';
import { describeRecipe } from '../recipe-suite.ts';
import { writeZones } from './zones.ts';

describeRecipe({
  recipe: 'nsd',
  program: 'nsd',
  prepare: ({ directory, file, program }) => {
    writeZones(directory);
    return {
      settings: {
        config: file,
        pid_file: `${directory}/nsd.pid`,
        log_file: `${directory}/nsd.log`,
      },
      start: [program, '-d', '-c', file],
      config: ({ serial, port, include }) => `
server:
  ip-address: 127.0.0.1
  port: ${port}
  username: ""
  zonesdir: "${directory}"
  xfrdir: "${directory}"
  xfrdfile: "${directory}/xfrd.state"
  zonelistfile: "${directory}/zone.list"
  database: ""
  pidfile: "${directory}/nsd.pid"
  logfile: "${directory}/nsd.log"
remote-control:
  control-enable: yes
  control-interface: "${directory}/nsd.sock"
zone:
  name: "test"
  zonefile: "${serial}.zone"
${include === undefined ? '' : `include: "${include}"`}
`,
      query: queryDns,
    };
  },
});
