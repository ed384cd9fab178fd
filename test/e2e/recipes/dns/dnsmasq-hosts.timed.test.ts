import { Resolver } from 'node:dns/promises';
import { dirname } from 'node:path';
import { writeFiles } from '../../../support/daemon.ts';
import { describeRecipe } from '../recipe-suite.ts';

describeRecipe({
  recipe: 'dnsmasq-hosts',
  program: 'dnsmasq',
  except: ['missing include', 'port in use'],
  prepare: ({ directory, file, program, port }) => {
    writeFiles(directory, {
      'dnsmasq.conf': `
port=${port}
listen-address=127.0.0.1
bind-interfaces
no-resolv
no-hosts
user=root
pid-file=${directory}/dnsmasq.pid
log-facility=${directory}/dnsmasq.log
hostsdir=${dirname(file)}
`,
    });
    return {
      settings: {
        user: 'root',
        config_file: `${directory}/dnsmasq.conf`,
        pid_file: `${directory}/dnsmasq.pid`,
        log_file: `${directory}/dnsmasq.log`,
      },
      start: [program, '--keep-in-foreground', '-C', `${directory}/dnsmasq.conf`],
      config: ({ serial }) => `10.0.0.${serial} answer.test\n`,
      query: async () => {
        const resolver = new Resolver({ timeout: 1_000, tries: 1 });
        resolver.setServers([`127.0.0.1:${port}`]);
        const [address] = await resolver.resolve4('answer.test');
        return Number(address?.split('.')[3]);
      },
    };
  },
});
