# Makes system calls, and then becomes a program. See system-calls.ts.
#
# Arguments: MESSAGE CALL... -- [PROGRAM ARGUMENT...]
# MESSAGE begins the error if a call fails. A CALL is its name, its number, the count of its arguments, and these arguments.

my $message = shift;
# The kernel gets a pointer into this string, so it must outlive the function that fills it.
my $bpf;

# An argument begins with a letter for its type: n for a number, s for a string, b for a BPF program in hexadecimal.
sub decode {
  my ($type, $value) = (substr($_[0], 0, 1), substr($_[0], 1));
  return 0 + $value if $type eq 'n';
  return $value if $type eq 's';
  $bpf = pack 'H*', $value;
  # struct sock_fprog: the number of instructions, which have 8 bytes each, and their address.
  return pack 'S x6 P', length($bpf) / 8, $bpf;
}

sub write_file {
  my ($path, $text) = @_;
  return open(FILE, '>', $path) && syswrite(FILE, $text) && close(FILE);
}

while ((my $name = shift) ne '--') {
  my ($number, $count) = splice @ARGV, 0, 2;
  my @given = splice @ARGV, 0, $count;
  my @args = map { decode($_) } @given;
  my $ok = $name eq 'write' ? write_file(@args) : syscall($number, @args) >= 0;
  # A call whose name ends with a question mark may fail.
  next if $ok or $name =~ /\?$/;
  my @strings = map { /^s(.*)/s } @given;
  print STDERR "$message: $name @strings: $!\n";
  exit 125;
}
exit unless @ARGV;

# The program's variables have other names until now, so that none of them changes Perl or the tools before it.
%ENV = map { split /=/, $ENV{$_}, 2 } grep { /^FAULTLINE_PASSED_/ } keys %ENV;
exec { $ARGV[0] } @ARGV;

my ($error, $is_missing) = ("$!", $! == 2);
my $hint = $is_missing && -f $ARGV[0] ? ' (its interpreter is missing, or its lines end in CRLF)' : '';
print STDERR "cannot run $ARGV[0] in the image: $error$hint\n";
exit 127;
