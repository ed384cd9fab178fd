/** A shell command that sends a command to HAProxy's worker. Unlike socat, Perl is on every Debian host. */
export function askHaproxy(masterSocket: string, command: string): string {
  const script = '$s = IO::Socket::UNIX->new(shift) or die; print $s "@ARGV\\n"; shutdown $s, 1; print <$s>';
  return `perl -MIO::Socket::UNIX -e '${script}' ${masterSocket} @1 ${command}`;
}
