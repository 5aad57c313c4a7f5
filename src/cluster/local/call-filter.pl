# Installs a seccomp filter, and becomes a program. Other processes deal with the calls that the filter reports. See call-filter.ts.
#
# Arguments: SETTINGS FILTER CROSSINGS DISK... -- PROGRAM... SETTINGS is `name=value` for the number of each call and for the constants of
# call-filter.ts, with commas between them.

my %setting = map { split /=/ } split /,/, shift;
my %name_of = reverse %setting;
my ($bpf, $crossings, @disks) = (pack('H*', shift), shift);
while ((my $disk = shift) ne '--') { push @disks, $disk }
my ($AT_FDCWD, $ENOENT, $EBADF, $POLLIN, $POLLHUP) = (-100, 2, 9, 1, 16);
my ($AF_UNIX, $SOCK_STREAM, $SOL_SOCKET, $SCM_RIGHTS) = (1, 1, 1, 1);
my ($SET_MODE_FILTER, $SPEC_ALLOW, $NEW_LISTENER, $WAIT_KILLABLE) = (1, 4, 8, 32);
my ($RECEIVE, $SEND, $CONTINUE, $NOTICE_BYTES) = (0xc0502100, 0xc0182101, 1, 80);
my $is_run = $setting{IS_RUN};
# The descriptor from which the reported calls are read.
my $fd;

$is_run ? begin_run() : begin_sandbox();
exec { $ARGV[0] } @ARGV or die "$ARGV[0]: $!\n";

sub begin_sandbox {
  install(@disks ? $NEW_LISTENER : 0) or die "seccomp: $!\n";
  serve_sandbox() if @disks && !(fork // die "fork: $!\n");
}

# The child stays outside the filter, so it can tell when the last process under it has ended. That may be the guard of a killed run.
sub begin_run {
  socketpair my $sender, my $receiver, $AF_UNIX, $SOCK_STREAM, 0 or die "socketpair: $!\n";
  if (!(fork // die "fork: $!\n")) {
    close $sender;
    serve_run() if pass_descriptor('recvmsg', $receiver);
    exit;
  }
  # Since Linux 5.19, a signal need not interrupt a call that has been received.
  install($NEW_LISTENER | $WAIT_KILLABLE) or install($NEW_LISTENER) or die "seccomp: $!\n";
  pass_descriptor('sendmsg', $sender) or die "sendmsg: $!\n";
}

sub install {
  my ($flags) = @_;
  my $program = pack 'S x6 P', length($bpf) / 8, $bpf;
  $fd = syscall($setting{seccomp}, $SET_MODE_FILTER, $SPEC_ALLOW | $flags, $program);
  return $fd >= 0;
}

# Sends or receives $fd, with one byte of data.
sub pass_descriptor {
  my ($name, $socket) = @_;
  my $byte = 'x';
  my $vector = pack 'P Q', $byte, 1;
  my $control = pack 'Q l l l x4', 20, $SOL_SOCKET, $SCM_RIGHTS, $fd // -1;
  my $message = pack 'x16 P Q P Q x8', $vector, 1, $control, length $control;
  return 0 if syscall($setting{$name}, fileno($socket), $message, 0) != 1;
  $fd = unpack 'x16 l', $control;
  return 1;
}

# Tells the given disks of each `sync`, and of each `syncfs` of their own. Notes in the file CROSSINGS the renames and links that cross the
# edge of a disk. This process ends with its sandbox.
sub serve_sandbox {
  close $_ for STDIN, STDOUT, STDERR;
  while (1) {
    my ($id, $pid, $name, @arguments) = parse_notice(receive() // next);
    if ($name =~ /^sync/) {
      answer($id, report_sync($name, $pid, $arguments[0]));
    } else {
      note_crossing(places_of($name, $pid, @arguments));
      answer($id, undef);
    }
  }
}

# The program mounts its disks later, and their server is under the filter too. So this process lets the server's calls pass, and never
# touches a disk: the two could wait for each other. It leaves all other calls to a child.
sub serve_run {
  $SIG{$_} = 'IGNORE' for qw(INT TERM HUP CHLD);
  open CHANNEL, '<&=', $ENV{NODE_CHANNEL_FD} if $ENV{NODE_CHANNEL_FD};
  close $_ for STDIN, STDOUT, STDERR, CHANNEL;
  pipe my $reader, my $writer or return;
  if (!(fork // return)) {
    close $writer;
    while (sysread $reader, my $notice, $NOTICE_BYTES) { answer_in_run(parse_notice($notice)) }
    return;
  }
  close $reader;
  while (await_call()) {
    my $notice = receive() // next;
    my ($id, $pid) = parse_notice($notice);
    is_of_disk_server($pid) ? answer($id, undef) : syswrite $writer, $notice;
  }
}

# False once no process is under the filter.
sub await_call {
  my $poll = pack 'l s s', $fd, $POLLIN, 0;
  1 while syscall($setting{ppoll}, $poll, 1, 0, 0, 0) < 0;
  return !(unpack('x6 s', $poll) & $POLLHUP);
}

sub answer_in_run {
  my ($id, $pid, $name, @arguments) = @_;
  @disks = mounted_disks();
  return sync_range($id, $pid, $arguments[0]) if $name eq 'sync_file_range';
  return answer($id, report_sync($name, $pid, $arguments[0])) if $name =~ /^sync/;
  report_lack($name, places_of($name, $pid, @arguments)) if @disks;
  answer($id, undef);
}

# Undef if the call was interrupted meanwhile.
sub receive {
  my $notice = "\0" x $NOTICE_BYTES;
  return syscall($setting{ioctl}, $fd, $RECEIVE, $notice) < 0 ? undef : $notice;
}

sub parse_notice {
  my ($id, $pid, $call, @arguments) = unpack 'Q L x4 l x12 Q4', shift;
  return ($id, $pid, $name_of{$call}, @arguments);
}

# The call ends with this error number, or succeeds with 0. With undef, the kernel carries it out.
sub answer {
  my ($id, $error) = @_;
  my $answer = pack 'Q q l L', $id, 0, -$error, defined $error ? 0 : $CONTINUE;
  syscall($setting{ioctl}, $fd, $SEND, $answer);
}

# The server leads a process group.
sub is_of_disk_server {
  open my $name, '<', '/proc/' . getpgrp(shift) . '/comm' or return 0;
  return <$name> eq "$setting{SERVER_NAME}\n";
}

sub mounted_disks {
  open my $mounts, '<', '/proc/self/mountinfo' or return;
  return map { (split / /)[4] =~ s/\\(\d{3})/chr oct $1/ger } grep { / - fuse $setting{MOUNT_SOURCE} / } <$mounts>;
}

# Without the disk of a run, its folder would be on the file system below it.
sub replaces_device {
  my ($disk, $device) = @_;
  return $is_run && (stat "$disk/..")[0] == $device;
}

# Returns the error number of the call, or 0. Only a `syncfs` of the disk itself can fail.
sub report_sync {
  my ($name, $pid, $descriptor) = @_;
  my ($error, $device, @synced) = (0, undef, @disks);
  if ($name eq 'syncfs') {
    ($device) = stat path_of_descriptor($pid, $descriptor);
    # A program can hide its descriptors, and may then mean any disk.
    return $EBADF if !defined $device && ($! == $ENOENT || !$is_run);
    @synced = grep { (stat)[0] == $device || replaces_device($_, $device) } @disks if defined $device;
  }
  for my $disk (@synced) {
    # The kernel first sends the dirty pages of mappings.
    syscall($setting{syncfs}, fileno FOLDER, 0 + $setting{OWN_CALL}) if open FOLDER, '<', $disk;
    close FOLDER;
    my $attribute = "$setting{XATTR_PREFIX}$name";
    my $failure = syscall($setting{removexattr}, $disk, $attribute) < 0 ? 0 + $! : 0;
    $error ||= $failure if defined $device && (stat $disk)[0] == $device;
  }
  return $error;
}

# Counts as an `fdatasync`, which keeps all that ext4 would keep. A fault may delay it, so a child waits for it.
sub sync_range {
  my ($id, $pid, $descriptor) = @_;
  my $path = path_of_descriptor($pid, $descriptor);
  my ($device) = stat $path or return answer($id, report_sync('syncfs', $pid, $descriptor));
  return answer($id, undef) if !-f _ || !grep { (stat)[0] == $device } @disks;
  my $child = fork;
  return if $child;
  my $is_synced = open(FILE, '<', $path) && syscall($setting{fdatasync}, fileno FILE) >= 0;
  answer($id, $is_synced ? 0 : 0 + $!);
  close FILE;
  exit if defined $child;
}

# Tells a disk of a call that fails only because the disk is a mount.
sub report_lack {
  my ($name, @places) = @_;
  my ($from, $to) = @places;
  my $crosses = $to && @$from && @$to && $from->[0] != $to->[0];
  for my $disk (@disks) {
    my $lack;
    $lack = 'a rename or removal of the data folder itself fails with EBUSY' if $name !~ /^link/ && grep { $_->[1] eq $disk } @places;
    for ($crosses ? ([$from, $to], [$to, $from]) : ()) {
      my ($inner, $outer) = @$_;
      next if index($inner->[1], "$disk/") != 0;
      next if !replaces_device($disk, $outer->[0]) && !grep { (stat)[0] == $outer->[0] } @disks;
      $lack = 'a rename or link of "' . substr($inner->[1], 1 + length $disk) . '" across the edge of the data folder fails with EXDEV';
    }
    my $attribute = "$setting{XATTR_PREFIX}lack";
    syscall($setting{lsetxattr}, $disk, $attribute, $lack, length $lack, 0) if defined $lack;
  }
}

# /dev/shm is another file system without Faultline too, and a link from /proc names an open file.
# A note has the path on the disk, and the size of the source if that is a file from outside.
sub note_crossing {
  my ($from, $to) = @_;
  return if !@$from || !@$to || $from->[0] == $to->[0];
  return if grep { $_ == $from->[0] || $_ == $to->[0] } map { (stat)[0] } '/dev/shm', '/proc';
  my %is_disk = map { ((stat)[0], 1) } @disks;
  open my $notes, '>>', $crossings or return;
  my $size = lstat($from->[1]) && -f _ && !$is_disk{$from->[0]} ? (-s _ || 0) : '';
  print $notes "$_->[1]\0$size\0" for grep { $is_disk{$_->[0]} } $from, $to;
}

# The two places of a rename or link, or the one of a removal.
sub places_of {
  my ($name, $pid, @arguments) = @_;
  @arguments = ($AT_FDCWD, $arguments[0], $AT_FDCWD, $arguments[1]) if $name !~ /at2?$/;
  my $first = [place_of($pid, @arguments[0, 1])];
  return $name =~ /^(rmdir|unlinkat)$/ ? $first : ($first, [place_of($pid, @arguments[2, 3])]);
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
