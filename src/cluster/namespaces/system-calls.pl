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

# Returns in a child with a session of its own. The parent passes signals on, reaps orphans, and ends as that child does.
sub fork_and_wait {
  my ($setsid) = @_;
  my $child = fork;
  return 0 unless defined $child;
  return syscall($setsid) >= 0 if $child == 0;
  my @passed = grep { !/^(CHLD|CLD|CONT|KILL|STOP|__.*)$/ } keys %SIG;
  $SIG{$_} = sub { kill $_[0], $child } for @passed;
  1 until wait == $child;
  my ($signal, $code) = ($? & 127, $? >> 8);
  exit $code unless $signal;
  $SIG{$_} = 'DEFAULT' for @passed;
  kill $signal, $$;
  # PID 1 survives its own signals.
  exit 128 + $signal;
}

# Forks into the PID namespace that is mounted at this path. Waits for up to 10 s, because its first process may just be starting.
sub join_namespace {
  my ($setns, $setsid, $path) = @_;
  for (1 .. 1000) {
    return 1 if open(SPACE, '<', $path) && syscall($setns, fileno(SPACE), 0) == 0 && fork_and_wait($setsid);
    select undef, undef, undef, 0.01;
  }
  return 0;
}

sub drop_capabilities {
  my ($capset) = @_;
  my ($header, $none) = (pack('L L', 0x20080522, 0), "\0" x 24);
  return syscall($capset, $header, $none) == 0;
}

# The input becomes both ends of an empty pipe, so a read waits forever.
sub keep_input_open {
  return pipe(READER, WRITER) && open(STDIN, '+<', '/proc/self/fd/' . fileno(READER));
}

my %steps = (
  write => \&write_file,
  fork => \&fork_and_wait,
  join => \&join_namespace,
  drop => \&drop_capabilities,
  input => \&keep_input_open,
);

while ((my $name = shift) ne '--') {
  my ($number, $count) = splice @ARGV, 0, 2;
  my @given = splice @ARGV, 0, $count;
  my @args = map { decode($_) } @given;
  my $ok = $steps{$name} ? $steps{$name}->(@args) : syscall($number, @args) >= 0;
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
