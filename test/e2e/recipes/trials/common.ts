/** What the trials of several recipes share. */
import { generateKeyPairSync } from 'node:crypto';
import { issueKeyPair, type KeyPair } from '../../services/tls.ts';
import type { Script } from './types.ts';

/** Three certificates, each with a key of its own. Serial numbers of one digit are the same in decimal and in hex. */
export const PAIRS = [await issueKeyPair(1), await issueKeyPair(2), await issueKeyPair(3)] as const;

/** A key of another type than those of the certificates. */
export const RSA_KEY = generateKeyPairSync('rsa', { modulusLength: 2048 })
  .privateKey.export({ type: 'pkcs8', format: 'pem' })
  .toString();

/** How {@link askCertificate} prints the certificate of a pair. */
export const presented = ({ serial }: KeyPair): string => `certificate=${serial.toString(16)}`;

/** Prints the serial number of the certificate that an HTTPS server presents. */
export const askCertificate = (port: number): Script =>
  `curl -skm 20 -o /dev/null -w '%{certs}' https://localhost:${port}/ | sed -n 's/^Serial Number:[0:]*/certificate=/p'`;

/** Prints the body of the answer to a request, the status if that is 400 or more, or "-" if there is no answer. */
export const askHttp = (curlArguments: string): Script =>
  `status=$(curl -sm 20 -o /tmp/body -w '%{http_code}' ${curlArguments})
  case $status in 000) echo - ;; [45]*) echo $status ;; *) cat /tmp/body; echo ;; esac`;

/** Has another program listen on a TCP port until the reboot. */
export const occupyPort = (port: number): Script =>
  `systemd-run --quiet --unit occupant-${port} --socket-property ListenStream=0.0.0.0:${port} sleep infinity`;

/** Starts a client, which must not contain a single quote, and waits until its request has created the file `sign`. */
export const inBackground = (client: Script, sign: string): Script =>
  `systemd-run --quiet sh -c '${client}'
  timeout 20 sh -c 'until [ -e ${sign} ]; do sleep 0.1; done'`;

/** Runs a web server on port 8080, also after a reboot. Its answer is "stored", can be cached, and takes a second. */
export const START_ORIGIN: Script = `cat >/srv/origin.py <<END
import http.server, time
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        time.sleep(1)
        self.wfile.write(b"HTTP/1.0 200 OK\\r\\nCache-Control: max-age=999\\r\\nContent-Length: 6\\r\\n\\r\\nstored")
http.server.ThreadingHTTPServer(("", 8080), Handler).serve_forever()
END
  printf '%s\\n' [Service] 'ExecStart=python3 /srv/origin.py' [Install] WantedBy=multi-user.target \\
    >/etc/systemd/system/origin.service
  systemctl enable --now origin
  curl -fsS --retry 9 --retry-connrefused localhost:8080`;

/** A line of a password file for Apache and nginx. The password is the user's name. */
export const HTPASSWD = {
  alice: 'alice:$apr1$xTthDewR$GOhllE2It82VjXOiPRAVK/\n',
  bob: 'bob:$apr1$pvxsoGSc$b5KuDHy.eR/oOZzUkVrjo.\n',
} as const;
