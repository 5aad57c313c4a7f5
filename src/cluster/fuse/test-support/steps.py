"""Seeded file operations, and a look at their result. `ext4.py` and `real-states.py` apply them to real file systems."""
import ctypes
import errno
import mmap
import os
import random
import stat
import subprocess
import sys

libc = ctypes.CDLL(None, use_errno=True)
BLOCK = 4096
NAMES = ['a', 'b', 'c', 'sub/a', 'sub/b']
AT_FDCWD, AT_SYMLINK_FOLLOW, RENAME_EXCHANGE = -100, 0x400, 2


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


def step(root, seed, number, is_full=False, ends_full=False):
    """Returns the name of the operation, `ok` or its error, and its result."""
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
        if ends_full and os.fstat(fd).st_size < start + length:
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
