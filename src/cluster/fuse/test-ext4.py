"""Applies the same seeded file operations to ext4 in a loop file and to a FUSE disk, and fails where the FUSE disk is worse.

Usage, as root in a private mount namespace: test-ext4.py WORK_FOLDER FUSE_FOLDER FIRST_SEED COUNT. The program prints `sync`, `cut`, `full`
or `free` when the FUSE disk needs that, and waits for a line. Its last line is a JSON object of counts.

Every operation must have the same result on both sides. Two sequences in three end in a power cut. A copy of the loop file after the last
sync is what ext4 guarantees, and no name, length or byte on the FUSE disk may be older. The others end on a full disk.
"""
import collections
import ctypes
import errno
import itertools
import json
import mmap
import os
import random
import stat
import subprocess
import sys

libc = ctypes.CDLL(None, use_errno=True)
BLOCK = 4096
NAMES = ['a', 'b', 'c', 'sub/a', 'sub/b']
SYNCS = ['fsync', 'fdatasync', 'fsync directory', 'O_DSYNC', 'msync']
AT_FDCWD, AT_SYMLINK_FOLLOW, RENAME_EXCHANGE, WAIT_BEFORE = -100, 0x400, 2, 1


def checked(result):
    if result != 0:
        raise OSError(ctypes.get_errno(), '')


def run(*command):
    subprocess.run(command, check=True)


def ask(command):
    print(command, flush=True)
    sys.stdin.readline()


def look(root):
    """The names, and the contents of the files. A file is known by its permissions, which differ for each."""
    names, contents = {}, {}
    for folder, folders, files in os.walk(root):
        for path in (f'{folder}/{name}' for name in folders + files):
            mode = names[path[len(root):]] = os.lstat(path).st_mode
            if stat.S_ISREG(mode):
                with open(path, 'rb') as file:
                    contents[mode] = file.read()
    return names, contents


def ends_full(seed):
    return seed % 3 == 0


def step(root, seed, number, is_full):
    draw = random.Random(f'{seed} {number}')
    one, other = (f'{root}/{name}' for name in draw.sample(NAMES, 2))
    offset, size = (draw.choice([draw.randrange(300), draw.randrange(3 * BLOCK), BLOCK * draw.randrange(3)]) for _ in range(2))
    size = size or BLOCK
    data = bytes([number]) * size
    mode = 0o600 + number

    def opened(flags, act, path=one):
        fd = os.open(path, os.O_RDWR | flags, mode)
        try:
            return act(fd)
        finally:
            os.close(fd)

    def write_at(fd):
        if not is_full:
            return os.pwrite(fd, data, offset)
        # Reading fills the cache. Kernels differ in whether a write that fits only in part is short or fails, so each is within one block.
        os.pread(fd, 8 * BLOCK, 0)
        return os.pwrite(fd, data[: BLOCK - offset % BLOCK], offset)

    def append(fd):
        return os.write(fd, data[: BLOCK - os.fstat(fd).st_size % BLOCK] if is_full else data)

    def direct(fd):
        with mmap.mmap(-1, BLOCK) as aligned:
            aligned[:] = data[:1] * BLOCK
            return os.pwrite(fd, aligned, offset // BLOCK * BLOCK)

    def mapped(fd):
        with mmap.mmap(fd, 0) as memory:
            memory[offset % len(memory)] = number
            memory.flush()

    def allocate(fd):
        flags = draw.choice([0, 0, 1, 3, 16, 17])
        start, length = (offset // BLOCK * BLOCK, BLOCK) if is_full else (offset, size)
        checked(libc.fallocate(fd, flags, ctypes.c_int64(start), ctypes.c_int64(length)))
        # After a failed write, ext4 takes back the blocks beyond the end of the file. The model leaves them, so there must be none.
        if ends_full(seed) and os.fstat(fd).st_size < start + length:
            os.ftruncate(fd, start + length)

    def unnamed(fd):
        append(fd)
        checked(libc.linkat(AT_FDCWD, f'/proc/self/fd/{fd}'.encode(), AT_FDCWD, one.encode(), AT_SYMLINK_FOLLOW))

    def sync_directory():
        fd = os.open(os.path.dirname(one), os.O_RDONLY)
        os.fsync(fd)
        os.close(fd)

    name, act = draw.choice([
        *[('pwrite', lambda: opened(os.O_CREAT, write_at)), ('append', lambda: opened(os.O_CREAT | os.O_APPEND, append))] * 3,
        *[('rename', lambda: os.rename(one, other)), ('fallocate', lambda: opened(os.O_CREAT, allocate))] * 2,
        *[('fsync', lambda: opened(0, os.fsync)), ('fdatasync', lambda: opened(0, os.fdatasync))] * 2,
        ('O_TRUNC', lambda: opened(os.O_CREAT | os.O_TRUNC, append)),
        ('O_DSYNC', lambda: opened(os.O_DSYNC, write_at)),
        ('O_DIRECT', lambda: opened(os.O_DIRECT, direct)),
        ('O_TMPFILE', lambda: opened(os.O_TMPFILE, unnamed, root)),
        ('truncate', lambda: os.truncate(one, offset)),
        ('utime', lambda: os.utime(one, (number, number))),
        ('link', lambda: os.link(one, other)),
        ('unlink', lambda: os.unlink(one)),
        ('exchange', lambda: checked(libc.renameat2(AT_FDCWD, one.encode(), AT_FDCWD, other.encode(), RENAME_EXCHANGE))),
        ('mkdir', lambda: os.mkdir(f'{root}/folder{number}')),
        ('symlink', lambda: os.symlink('x' * draw.choice([59, 60]), f'{root}/link{number}')),
        ('fsync directory', sync_directory),
        # On a full ext4, a write to a mapped hole is SIGBUS.
        *([] if is_full else [('msync', lambda: opened(0, mapped))]),
    ])
    try:
        return name, 'ok', act()
    except OSError as error:
        return name, errno.errorcode[error.errno], None
    except ValueError:
        return name, 'empty', None


def is_as_new(history, kept, guaranteed):
    """Whether `kept` occurs in the history at or after the first time that `guaranteed` does."""
    return kept == guaranteed or kept in history[history.index(guaranteed) :]


class Sequence:
    def __init__(self, seed):
        self.seed = seed
        self.roots = [f'{work}/live/{seed}', f'{fuse}/{seed}']
        self.steps = []
        for root in self.roots:
            os.makedirs(f'{root}/sub')
        run('sync', '-f', self.roots[0])
        ask('sync')
        self.states = [look(self.roots[1])]

    def expect(self, holds, what):
        assert holds, f'seed {self.seed}: {what}, after {self.steps}'

    def step(self, is_full=False):
        expected, got = (step(root, self.seed, len(self.steps) + 1, is_full) for root in self.roots)
        self.steps.append(expected)
        self.expect(expected == got, f'got {got}')
        names, contents = look(self.roots[1])
        if got[0] == 'O_TRUNC':
            before = self.states[-1][1]
            self.states.append((names, {file: content if content == before.get(file) else b'' for file, content in contents.items()}))
        self.states.append((names, contents))
        self.expect(look(self.roots[0]) == self.states[-1], 'the files differ')
        counts[f'{got[0]} {got[1]}'] += 1

    def end_in_power_cut(self):
        for _ in range(random.Random(self.seed).randrange(8, 30)):
            self.step()
        ask('cut')
        kept = look(self.roots[1])
        counts['the model lost something'] += kept != self.states[-1]
        try:
            self.compare_all(kept, self.cut_ext4())
        except AssertionError:
            # Another program on this machine may have called `sync`, so that ext4 has kept more than it guarantees.
            self.compare_all(kept, self.cut_ext4())

    def cut_ext4(self):
        """Repeats the steps on ext4 up to the last sync, and returns what a power cut leaves then."""
        root = self.roots[0]
        run('rm', '-r', root)
        os.makedirs(f'{root}/sub')
        run('sync', '-f', root)
        synced = [number for number, (name, result, _) in enumerate(self.steps, 1) if name in SYNCS and result == 'ok']
        for number in range(1, max(synced, default=0) + 1):
            step(root, self.seed, number, False)
            # A write-back that ext4 has begun must end before the next step, or it would take some of that step's bytes along.
            for path in filter(os.path.exists, (f'{root}/{name}' for name in NAMES)):
                with open(path, 'rb') as file:
                    checked(libc.sync_file_range(file.fileno(), ctypes.c_int64(0), ctypes.c_int64(0), WAIT_BEFORE))
        run('cp', f'{work}/image', f'{work}/copy')
        run('mount', '-o', 'loop', f'{work}/copy', f'{work}/after')
        guaranteed = look(f'{work}/after/{self.seed}')
        run('umount', f'{work}/after')
        return guaranteed

    def compare_all(self, kept, guaranteed):
        self.expect(is_as_new([names for names, _ in self.states], kept[0], guaranteed[0]), f'ext4 has {guaranteed[0]}, not {kept[0]}')
        for file in guaranteed[1].keys() & kept[1].keys():
            self.compare(file, kept[1][file], guaranteed[1][file])
        counts['ext4 lost something'] += guaranteed != self.states[-1]

    def compare(self, file, kept, guaranteed):
        versions = [b'', *(contents[file] for _, contents in self.states if file in contents)]
        if kept == guaranteed or guaranteed in versions and is_as_new(versions, kept, guaranteed):
            return
        # Torn writes, and blocks that reached the disk in another order. A missing byte counts as zero.
        for at in range(max(len(kept), len(guaranteed))):
            *history, has, needs = (content[at] if at < len(content) else 0 for content in [*versions, kept, guaranteed])
            self.expect(is_as_new(history, has, needs), f'byte {at} of file {file & 0o177} is {has}, and {needs} on ext4')
        # ext4 may also commit the length of a short append without its bytes, which guarantees nothing.
        if guaranteed in versions:
            later = [len(version) for version in versions[versions.index(guaranteed) :]]
            self.expect(min(later) <= len(kept) <= max(later), f'file {file & 0o177} has {len(kept)} bytes, and {len(guaranteed)} on ext4')

    def end_on_full_disk(self):
        for _ in range(12):
            self.step()
        ask('full')
        fill(f'{work}/live/filler')
        for _ in range(20):
            self.step(is_full=True)
            # Freed blocks are free only after a commit.
            run('sync', '-f', self.roots[0])
        run('rm', '-r', f'{work}/live/filler')
        ask('free')
        # Bytes of a failed write beyond the end would show in the hole.
        for root in self.roots:
            for name in filter(lambda name: os.path.exists(f'{root}/{name}'), NAMES):
                with open(f'{root}/{name}', 'r+b') as file:
                    os.pwrite(file.fileno(), b'end', 8 * BLOCK)
        self.expect(look(self.roots[0]) == look(self.roots[1]), 'the files differ at the end')


def fill(folder):
    """A large file can leave a block free, because it needs two for its next extent. So small files follow, until one stays empty."""
    os.mkdir(folder)
    for number in itertools.count():
        with open(f'{folder}/{number}', 'wb', buffering=0) as file:
            checked(libc.syncfs(file.fileno()))
            try:
                while True:
                    file.write(bytes(BLOCK if number > 0 else 256 * BLOCK))
            except OSError as error:
                assert error.errno == errno.ENOSPC
            if file.tell() == 0:
                return


work, fuse, first, count = sys.argv[1:]
counts = collections.Counter()
os.umask(0)
for folder in ['live', 'after']:
    os.mkdir(f'{work}/{folder}')
run('mkfs.ext4', '-q', '-b', f'{BLOCK}', '-m', '0', '-E', 'lazy_itable_init=0,lazy_journal_init=0', f'{work}/image', '10M')
# No timer commits the journal, so that the copy has only what the operations have forced.
run('mount', '-o', 'loop,noatime,commit=3600', f'{work}/image', f'{work}/live')
for seed in range(int(first), int(first) + int(count)):
    sequence = Sequence(seed)
    sequence.end_on_full_disk() if ends_full(seed) else sequence.end_in_power_cut()
    run('rm', '-r', *sequence.roots)
print(json.dumps(counts))
