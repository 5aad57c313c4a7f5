"""Applies the same seeded file operations to two folders, and fails at the first result that differs.

Usage: operations.py FOLDER FOLDER SEED COUNT. Python, because Node has no mmap, fallocate or locks.
"""
import collections
import ctypes
import errno
import fcntl
import hashlib
import json
import mmap
import os
import random
import stat
import sys

libc = ctypes.CDLL(None, use_errno=True)
NAMES = [b'a', b'b', b'c', b'd', b'e', b'\xff \n']


def checked(result):
    if result != 0:
        raise OSError(ctypes.get_errno(), '')


def describe(stats):
    return (stats.st_mode, stats.st_nlink, stats.st_uid, None if stat.S_ISDIR(stats.st_mode) else stats.st_size)


def tree(path):
    stats = os.lstat(path)
    if stat.S_ISDIR(stats.st_mode):
        return describe(stats), {name: tree(path + b'/' + name) for name in sorted(os.listdir(path))}
    if stat.S_ISLNK(stats.st_mode):
        return describe(stats), os.readlink(path)
    with open(path, 'rb') as file:
        return describe(stats), hashlib.sha1(file.read()).hexdigest()


class Side:
    def __init__(self, root):
        self.root = os.fsencode(root)
        self.files = {}

    def step(self, draw):
        def path():
            names = draw.choices(NAMES, k=draw.choice([1, 1, 1, 2, 2, 3]))
            return b'/'.join([self.root, *names]) + (b'x' * 255 if draw.random() < 0.01 else b'')

        def amount():
            return draw.randrange(draw.choice([10, 5000, 5000, 70_000, 1_500_000 if draw.random() < 0.1 else 600]))

        slot = draw.randrange(4)
        fd = self.files.get(slot, 999)
        one, other, offset, size = path(), path(), amount(), amount() + 1
        data = (draw.randbytes(251) * (size // 251 + 1))[:size]

        def reopen():
            flags = draw.choice([os.O_RDWR] * 4 + [os.O_RDONLY, os.O_WRONLY])
            for flag, share in [(os.O_CREAT, 0.8), (os.O_EXCL, 0.1), (os.O_TRUNC, 0.1), (os.O_APPEND, 0.2), (os.O_SYNC, 0.02), (os.O_DSYNC, 0.02)]:
                flags |= flag if draw.random() < share else 0
            self.files[slot] = os.open(one, flags, 0o666)
            if fd != 999:
                os.close(fd)

        def mapped():
            with mmap.mmap(fd, 0) as memory:
                at = offset % len(memory)
                part = data[: len(memory) - at]
                before = memory[at : at + len(part)]
                memory[at : at + len(part)] = part
                if draw.random() < 0.1:
                    memory.flush()
                return before, os.pread(fd, size, at)

        def times():
            os.utime(one, ns=(size, offset * 10**12 + size))
            return os.stat(one).st_mtime_ns

        def allocate():
            mode = draw.choice([0, 0, 1, 3, 16, 17])
            checked(libc.fallocate(fd, mode, ctypes.c_int64(offset), ctypes.c_int64(size)))

        name, act = draw.choice([
            *[('open', reopen)] * 4,
            *[('write', lambda: os.write(fd, data)), ('pwrite', lambda: os.pwrite(fd, data, offset))] * 2,
            ('read', lambda: os.read(fd, size)),
            ('pread', lambda: os.pread(fd, size, offset)),
            ('seek', lambda: os.lseek(fd, 0, os.SEEK_END) if stat.S_ISREG(os.fstat(fd).st_mode) else None),
            ('ftruncate', lambda: os.ftruncate(fd, offset)),
            ('truncate', lambda: os.truncate(one, offset)),
            ('fallocate', allocate),
            ('mmap', mapped),
            ('fsync', lambda: os.fsync(fd) if draw.random() < 0.2 else None),
            ('evict', lambda: os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)),
            ('flock', lambda: fcntl.flock(fd, draw.choice([fcntl.LOCK_EX, fcntl.LOCK_SH, fcntl.LOCK_UN]) | fcntl.LOCK_NB)),
            ('lockf', lambda: fcntl.lockf(fd, fcntl.LOCK_EX | fcntl.LOCK_NB, size, offset)),
            ('fstat', lambda: describe(os.fstat(fd))),
            ('lstat', lambda: describe(os.lstat(one))),
            ('chmod', lambda: os.chmod(one, 0o700 | size % 64)),
            ('utime', times),
            ('mkdir', lambda: os.mkdir(one)),
            ('rmdir', lambda: os.rmdir(one)),
            *[('unlink', lambda: os.unlink(one))] * 2,
            ('link', lambda: os.link(one, other, follow_symlinks=False)),
            ('symlink', lambda: os.symlink(draw.choice(NAMES), one)),
            ('readlink', lambda: os.readlink(one)),
            ('rename', lambda: os.rename(one, other)),
            ('renameat2', lambda: checked(libc.renameat2(-100, one, -100, other, draw.choice([1, 2])))),
            ('list', lambda: sorted((entry.name, entry.is_dir(follow_symlinks=False)) for entry in os.scandir(one))),
        ])
        try:
            return name, 'ok', act()
        except OSError as error:
            return name, errno.errorcode[error.errno], None
        except ValueError:
            return name, 'empty', None


first, second, seed, count = sys.argv[1:]
sides = [Side(first), Side(second)]
succeeded = collections.Counter()
for i in range(int(count)):
    expected, got = [side.step(random.Random(f'{seed} {i}')) for side in sides]
    assert expected == got, f'seed {seed}, step {i}: expected {expected!r:.200}, got {got!r:.200}'
    succeeded[got[0]] += got[1] == 'ok'
assert tree(sides[0].root) == tree(sides[1].root), f'seed {seed}: the folders differ at the end'
print(json.dumps(succeeded))
