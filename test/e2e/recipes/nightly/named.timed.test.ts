import { claimPort, writeFiles } from '../../../support/daemon.ts';
import { queryDns } from '../query.ts';
import { describeRecipe } from '../recipe-suite.ts';
import { writeZones } from './zones.ts';

describeRecipe({
  recipe: 'named',
  program: 'named',
  prepare: async ({ directory, file, program }) => {
    const control = await claimPort();
    const key = 'key "rndc-key" { algorithm hmac-sha256; secret "dGVzdA=="; };';
    writeFiles(directory, { 'rndc.key': key });
    writeZones(directory);
    return {
      settings: {
        user: 'root',
        config: file,
        pid_file: `${directory}/named.pid`,
        rndc: `rndc -k ${directory}/rndc.key -p ${control}`,
      },
      start: [program, '-g', '-c', file],
      config: ({ serial, port, include }) => `
${key}
controls { inet 127.0.0.1 port ${control} allow { 127.0.0.1; } keys { "rndc-key"; }; };
options {
  directory "${directory}";
  pid-file "${directory}/named.pid";
  session-keyfile "${directory}/session.key";
  listen-on port ${port} { 127.0.0.1; };
  listen-on-v6 { none; };
  recursion no;
  dnssec-validation no;
};
zone "test" { type primary; file "${serial}.zone"; };
${include === undefined ? '' : `include "${include}";`}
`,
      query: queryDns,
    };
  },
});
