import { queryHttp } from '../query.js';
import { describeRecipe } from '../recipe-suite.js';

describeRecipe({
  recipe: 'apache2',
  program: 'apache2',
  prepare: ({ directory, file, program }) => ({
    settings: { config: file, pid_file: `${directory}/apache2.pid`, log_file: `${directory}/error.log` },
    start: [program, '-DFOREGROUND', '-f', file],
    config: ({ serial, port, include }) => `
ServerRoot /usr/lib/apache2
ServerName test
DefaultRuntimeDir ${directory}
PidFile ${directory}/apache2.pid
ErrorLog ${directory}/error.log
LoadModule mpm_event_module modules/mod_mpm_event.so
LoadModule authz_core_module modules/mod_authz_core.so
User www-data
Group www-data
StartServers 1
Listen 127.0.0.1:${port}
DocumentRoot ${directory}
ErrorDocument 404 "${serial}"
${include === undefined ? '' : `Include ${include}`}
`,
    query: (port) => queryHttp(port, '/answer'),
  }),
});
