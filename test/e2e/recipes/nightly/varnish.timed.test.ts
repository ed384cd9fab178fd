import { writeFiles } from '../../../support/daemon.ts';
import { queryHttp } from '../query.ts';
import { describeRecipe } from '../recipe-suite.ts';

describeRecipe({
  recipe: 'varnish',
  program: 'varnishd',
  // Each reload runs a C compiler.
  reloadTimeout: '10s',
  // The port is set by a flag, not in the file.
  except: ['port in use'],
  prepare: ({ directory, file, program, port }) => {
    writeFiles(directory, { secret: 'secret\n' });
    const options = `-F -n ${directory}/varnish -a 127.0.0.1:${port} -s malloc,16m -P ${directory}/varnish.pid`;
    return {
      settings: {
        config: file,
        pid_file: `${directory}/varnish.pid`,
        varnishadm: `varnishadm -n ${directory}/varnish`,
        options,
      },
      start: [program, '-f', file, ...options.split(' ')],
      config: ({ serial, include }) => `
vcl 4.1;
${include === undefined ? '' : `include "${include}";`}
backend none none;
sub vcl_recv { return (synth(200)); }
sub vcl_synth {
  set resp.body = "${serial}";
  return (deliver);
}
`,
      query: () => queryHttp(port),
    };
  },
});
