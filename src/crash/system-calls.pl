# The system calls of a crash search that Node cannot make. See system-calls.ts.
#
# Arguments: NUMBERS JOB ARGUMENT... NUMBERS is `name=number` for each call, with commas between them.

my %number = map { split /=/ } split /,/, shift;
my %name_of = reverse %number;
my $job = shift;
my ($AT_FDCWD, $AT_SYMLINK_NOFOLLOW, $S_IFSOCK, $EBADF) = (-100, 0x100, 0140000, 9);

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

# Arguments: FILTER OWN XATTR CROSSINGS DISK... -- PROGRAM... Installs the seccomp filter, and becomes the program. If there are disks, a second
# process tells them of each `sync`, and of each `syncfs` of their own. The filter lets a call pass whose second argument is OWN.
# That process also notes in the file CROSSINGS the renames and links that the filter reports, if they cross the edge of a disk.
if ($job eq 'filter') {
  my ($filter, $own, $xattr, $crossings) = splice @ARGV, 0, 4;
  my ($bpf, @disks) = pack 'H*', $filter;
  while ((my $disk = shift) ne '--') { push @disks, $disk }
  my ($SET_MODE_FILTER, $SPEC_ALLOW, $NEW_LISTENER, $RECEIVE, $SEND, $CONTINUE) = (1, 4, 8, 0xc0502100, 0xc0182101, 1);
  my $program = pack 'S x6 P', length($bpf) / 8, $bpf;
  my $fd = syscall($number{seccomp}, $SET_MODE_FILTER, $SPEC_ALLOW | (@disks ? $NEW_LISTENER : 0), $program);
  die "seccomp: $!\n" if $fd < 0;
  if (!@disks || fork) {
    exec { $ARGV[0] } @ARGV or die "$ARGV[0]: $!\n";
  }
  close $_ for STDIN, STDOUT, STDERR;
  while (1) {
    my $notice = "\0" x 80;
    next if syscall($number{ioctl}, $fd, $RECEIVE, $notice) < 0;
    my ($id, $pid, $call, @arguments) = unpack 'Q L x4 l x12 Q4', $notice;
    my ($name, $error, $flags) = ($name_of{$call}, 0, 0);
    if ($name =~ /^sync/) {
      $error = report_sync($name, $pid, $arguments[0], $own, $xattr, @disks);
    } else {
      @arguments = ($AT_FDCWD, $arguments[0], $AT_FDCWD, $arguments[1]) if $name !~ /at2?$/;
      note_crossing($crossings, [place_of($pid, @arguments[0, 1])], [place_of($pid, @arguments[2, 3])], @disks);
      $flags = $CONTINUE;
    }
    my $answer = pack 'Q q l L', $id, 0, -$error, $flags;
    syscall($number{ioctl}, $fd, $SEND, $answer);
  }
}

# Returns the error number of the call, or 0. Only `syncfs` can fail.
sub report_sync {
  my ($name, $pid, $descriptor, $own, $xattr, @disks) = @_;
  if ($name eq 'syncfs') {
    my ($device) = stat path_of_descriptor($pid, $descriptor) or return $EBADF;
    @disks = grep { (stat)[0] == $device } @disks;
  }
  for my $disk (@disks) {
    # The kernel first sends the dirty pages of mappings.
    syscall($number{syncfs}, fileno FOLDER, 0 + $own) if open FOLDER, '<', $disk;
    my $attribute = "$xattr$name";
    return 0 + $! if syscall($number{removexattr}, $disk, $attribute) < 0 && $name eq 'syncfs';
  }
  return 0;
}

# /dev/shm is another file system without Faultline too, and a link from /proc names an open file.
# A note has the path on the disk, and the size of the source if that is a file from outside.
sub note_crossing {
  my ($file, $from, $to, @disks) = @_;
  return if !@$from || !@$to || $from->[0] == $to->[0];
  return if grep { $_ == $from->[0] || $_ == $to->[0] } map { (stat)[0] } '/dev/shm', '/proc';
  my %is_disk = map { ((stat)[0], 1) } @disks;
  open my $notes, '>>', $file or return;
  my $size = lstat($from->[1]) && -f _ && !$is_disk{$from->[0]} ? (-s _ || 0) : '';
  print $notes "$_->[1]\0$size\0" for grep { $is_disk{$_->[0]} } $from, $to;
}

# The device and the real path of a name at this address of a process. Empty if its folder cannot be opened.
sub place_of {
  my ($pid, $descriptor, $address) = @_;
  open my $memory, '<', "/proc/$pid/mem" or return;
  my $bytes;
  sysseek($memory, $address, 0) && sysread($memory, $bytes, 4096) or return;
  my $path = unpack 'Z*', $bytes;
  my $base = $path =~ m{^/} ? "/proc/$pid/root" : path_of_descriptor($pid, $descriptor);
  my ($parent, $name) = "$base/$path" =~ m{^(.*/)([^/]+)/*\z}s;
  open my $folder, '<', $parent or return;
  return ((stat $folder)[0], readlink('/proc/self/fd/' . fileno $folder) . "/$name");
}

sub path_of_descriptor {
  my ($pid, $register) = @_;
  my $descriptor = unpack 'l', pack 'Q', $register;
  return $descriptor == $AT_FDCWD ? "/proc/$pid/cwd" : "/proc/$pid/fd/$descriptor";
}
