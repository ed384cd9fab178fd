import { askDns } from '../query.js';
import { trial } from '../recipe-suite.js';
import { writeZones } from './zones.js';

trial({
  recipe: 'nsd',
  program: 'nsd',
  prepare: ({ directory, file, program }) => {
    writeZones(directory);
    return {
      settings: { config: file, pid_file: `${directory}/nsd.pid`, log_file: `${directory}/nsd.log` },
      start: [program, '-d', '-c', file],
      config: ({ answer, port, include }) => `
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
  zonefile: "${answer}.zone"
${include === undefined ? '' : `include: "${include}"`}
`,
      ask: askDns,
    };
  },
});
