# The system calls of a crash search that Node cannot make. See system-calls.ts.
#
# Arguments: NUMBERS JOB. NUMBERS is `name=number` for each call, with commas between them.

my %number = map { split /=/ } split /,/, shift;
my $job = shift;
my ($AT_FDCWD, $AT_SYMLINK_NOFOLLOW, $S_IFSOCK) = (-100, 0x100, 0140000);

sub call {
  my ($name, @arguments) = @_;
  return syscall($number{$name}, @arguments) >= 0 || die "$name $arguments[0] $arguments[1]: $!\n";
}

# Reads a line for each call: its name, and then the path and the other arguments in hexadecimal.
if ($job eq 'change') {
  while (<STDIN>) {
    chomp;
    my ($name, @words) = split / /, $_, -1;
    my ($path, $first, $second) = map { pack 'H*', $_ } @words;
    call($name, $AT_FDCWD, $path, $S_IFSOCK | 0600, 0) if $name eq 'mknodat';
    call($name, $AT_FDCWD, $path, $first, $AT_SYMLINK_NOFOLLOW) if $name eq 'utimensat';
    call($name, $path, $first, $second, length $second, 0) if $name eq 'lsetxattr';
  }
}

# Reads a path in each line, and prints a line with the names and values of its extended attributes. All are in hexadecimal.
if ($job eq 'xattrs') {
  my ($names, $value) = ("\0" x 65536, "\0" x 65536);
  while (<STDIN>) {
    chomp;
    my $path = pack 'H*', $_;
    my $size = syscall($number{llistxattr}, $path, $names, length $names);
    for my $name (grep { /^user\./ } split /\0/, substr $names, 0, $size < 0 ? 0 : $size) {
      $size = syscall($number{lgetxattr}, $path, $name, $value, length $value);
      print unpack('H*', $name), '=', unpack('H*', substr $value, 0, $size), ' ' if $size >= 0;
    }
    print "\n";
  }
}
