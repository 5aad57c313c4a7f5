"""Applies the same seeded file operations to ext4 in a loop file and to a FUSE disk, and fails where the FUSE disk is worse.

Usage, as root in a private mount namespace: ext4.py WORK_FOLDER FUSE_FOLDER FIRST_SEED COUNT. The program prints `sync`, `cut`, `full`
or `free` when the FUSE disk needs that, and waits for a line. Its last line is a JSON object of counts.

Every operation must have the same result on both sides. Two sequences in three end in a power cut. No name, length or byte on the FUSE
disk may then be older than in every copy of the loop file after the last sync. There is one copy for each step after which the kernel might
have written everything back, because a later sync then has less to commit. The other sequences end on a full disk.
"""
import collections
import ctypes
import errno
import itertools
import json
import os
import random
import sys

from steps import BLOCK, NAMES, ask, checked, libc, look, run, step

SYNCS = ['fsync', 'fdatasync', 'fsync directory', 'O_DSYNC', 'msync']
WAIT_BEFORE = 1


def ends_full(seed):
    return seed % 3 == 0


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
        expected, got = (step(root, self.seed, len(self.steps) + 1, is_full, ends_full(self.seed)) for root in self.roots)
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
        complaints = None
        # The first run is repeated, because another program on this machine may have called `sync`.
        for background in [0, 0, *range(len(self.steps), 0, -1)]:
            guaranteed = self.cut_ext4(background)
            counts['ext4 lost something'] += complaints is None and guaranteed != self.states[-1]
            found = dict(self.compare_all(kept, guaranteed))
            complaints = found if complaints is None else {part: text for part, text in complaints.items() if part in found}
            if not complaints:
                return
        self.expect(False, next(iter(complaints.values())))

    def cut_ext4(self, background):
        """Repeats the steps on ext4 up to the last sync, and returns what a power cut leaves then. `background`: see above."""
        root = self.roots[0]
        run('rm', '-r', root)
        os.makedirs(f'{root}/sub')
        run('sync', '-f', root)
        synced = [number for number, (name, result, _) in enumerate(self.steps, 1) if name in SYNCS and result == 'ok']
        for number in range(1, max(synced, default=0) + 1):
            step(root, self.seed, number)
            if number == background:
                run('sync', '-f', root)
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
        """Yields each part that is older than on ext4, with a sentence."""
        if not is_as_new([names for names, _ in self.states], kept[0], guaranteed[0]):
            yield 'names', f'ext4 has {guaranteed[0]}, not {kept[0]}'
        for file in guaranteed[1].keys() & kept[1].keys():
            yield from self.compare(file, kept[1][file], guaranteed[1][file])

    def compare(self, file, kept, guaranteed):
        versions = [b'', *(contents[file] for _, contents in self.states if file in contents)]
        if kept == guaranteed or guaranteed in versions and is_as_new(versions, kept, guaranteed):
            return
        # Torn writes, and blocks that reached the disk in another order. A missing byte counts as zero.
        for at in range(max(len(kept), len(guaranteed))):
            *history, has, needs = (content[at] if at < len(content) else 0 for content in [*versions, kept, guaranteed])
            if not is_as_new(history, has, needs):
                yield (file, at), f'byte {at} of file {file & 0o177} is {has}, and {needs} on ext4'
        # ext4 may also commit a length without its bytes, which guarantees nothing.
        if guaranteed in versions:
            later = [len(version) for version in versions[versions.index(guaranteed) :]]
            if not min(later) <= len(kept) <= max(later):
                yield (file, 'length'), f'file {file & 0o177} has {len(kept)} bytes, and {len(guaranteed)} on ext4'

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
# No timer commits the journal, so that the copy has only what the operations have forced. `auto_da_alloc` begins a write-back, which
# usually ends before the next commit, but no commit waits for it.
run('mount', '-o', 'loop,noatime,commit=3600,noauto_da_alloc', f'{work}/image', f'{work}/live')
for seed in range(int(first), int(first) + int(count)):
    sequence = Sequence(seed)
    sequence.end_on_full_disk() if ends_full(seed) else sequence.end_in_power_cut()
    run('rm', '-r', *sequence.roots)
print(json.dumps(counts))
