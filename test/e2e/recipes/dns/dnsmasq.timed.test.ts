import { queryDns } from '../query.ts';
import { describeRecipe } from '../recipe-suite.ts';

describeRecipe({
  recipe: 'dnsmasq',
  program: 'dnsmasq',
  prepare: ({ directory, file, program }) => ({
    settings: { config: file, pid_file: `${directory}/dnsmasq.pid` },
    start: [program, '--keep-in-foreground', '-C', file],
    config: ({ serial, port, include }) => `
port=${port}
listen-address=127.0.0.1
bind-interfaces
no-resolv
no-hosts
user=root
pid-file=${directory}/dnsmasq.pid
txt-record=answer.test,${serial}
${include === undefined ? '' : `conf-file=${include}`}
`,
    query: queryDns,
  }),
});
