#!/usr/bin/perl
# notify-socket.pl PATH: listens as systemd does at NOTIFY_SOCKET, which Node can't, and prints a line for each datagram.
use strict;
use IO::Socket::UNIX;

(my $path = $ARGV[0]) =~ s/^@/\0/;
my $socket = IO::Socket::UNIX->new(Type => SOCK_DGRAM, Local => $path) or die "$ARGV[0]: $!";
$| = 1;
print "listening\n";
while (defined $socket->recv(my $text, 4096)) {
  $text =~ tr/\n/ /;
  print "$text\n";
}
