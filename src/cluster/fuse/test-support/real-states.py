"""Finds the states that power cuts leave of seeded file operations on a real file system.

Usage, as root in a private mount namespace: real-states.py WORK_FOLDER FILE_SYSTEM FIRST_SEED COUNT. The file system is in a loop file
on a FUSE disk, which records its block writes and flushes. A second FUSE disk gets the same operations, and records them for the model.

The program prints `mount` when it needs new disks at WORK_FOLDER/blocks and WORK_FOLDER/model, and `record` when it needs the record in
WORK_FOLDER/record.json. It then waits for a line. It appends a byte to WORK_FOLDER/clock before and after each step, so the time is odd
during a step. For each sequence it prints a JSON object: the steps, and each state with the times at which a power cut can leave it.
"""
import base64
import collections
import ctypes
import errno
import fcntl
import json
import os
import random
import sys

from steps import BLOCK, NAMES, ask, checked, libc, look, run, step

LOOP_SET_FD, LOOP_CLR_FD, LOOP_CTL_GET_FREE, MS_NOATIME, MNT_DETACH = 0x4C00, 0x4C01, 0x4C82, 1024, 2
FORMATS = {
    'ext4': (10 << 20, ['-b', f'{BLOCK}', '-E', 'lazy_itable_init=0,lazy_journal_init=0']),
    'xfs': (300 << 20, []),
    'btrfs': (128 << 20, ['-m', 'single']),
}


class Mounted:
    def __init__(self, image):
        self.image = image

    def __enter__(self):
        with open(self.image, 'r+b') as file, open('/dev/loop-control') as control:
            while True:
                device = f'/dev/loop{fcntl.ioctl(control, LOOP_CTL_GET_FREE)}'
                self.loop = open(device, 'r+b')
                try:
                    fcntl.ioctl(self.loop, LOOP_SET_FD, file.fileno())
                    break
                except OSError as error:
                    # Another program has taken the device.
                    self.loop.close()
                    if error.errno != errno.EBUSY:
                        raise
        options = {'xfs': b'nouuid', 'btrfs': b'nodiscard'}.get(file_system)
        checked(libc.mount(device.encode(), f'{work}/real'.encode(), file_system.encode(), MS_NOATIME, options))
        return f'{work}/real'

    def __exit__(self, *_):
        checked(libc.umount(f'{work}/real'.encode()))
        fcntl.ioctl(self.loop, LOOP_CLR_FD)
        self.loop.close()


def format_image():
    """The blocks of an empty file system that are not all zeros."""
    with open(f'{work}/image', 'w+b') as file:
        file.truncate(size)
        run(f'mkfs.{file_system}', '-q', *format_options, file.name)
        blocks = ((at, file.read(BLOCK)) for at in range(0, size, BLOCK))
        return {at: block for at, block in blocks if block != bytes(BLOCK)}


def write_image(path, writes):
    with open(path, 'wb') as file:
        file.truncate(size)
        for at, data in writes:
            os.pwrite(file.fileno(), data, at)
    return path


def tick():
    with open(f'{work}/clock', 'ab') as clock:
        clock.write(b'.')


def work_in_background(root, draw):
    """Does what the kernel may do at any time, and what the model therefore is not told: write pages back, or commit the journal."""
    path, what = f'{root}/files/{draw.choice(NAMES)}', draw.randrange(8)
    if what < 2 and os.path.exists(path):
        start, length = draw.choice([(0, 0), (BLOCK * draw.randrange(4), BLOCK)])
        with open(path, 'rb') as file:
            checked(libc.sync_file_range(file.fileno(), ctypes.c_int64(start), ctypes.c_int64(length), draw.choice([2, 7])))
        return [f'(write-back of {path[len(root) + 7 :]} at {start}, {length})']
    if what == 2:
        with open(f'{root}/other{draw.random()}', 'wb') as file:
            os.fsync(file.fileno())
        return ['(commit)']
    return []


def carry_out(seed):
    draw, steps = random.Random(seed), []
    with Mounted(write_image(f'{work}/blocks/image', empty.items())) as root:
        roots = [f'{root}/files', f'{work}/model']
        lengths = [draw.choice([0, 100, BLOCK, 2 * BLOCK + 100]) for _ in NAMES[1:]]
        for each in roots:
            os.makedirs(f'{each}/sub')
            for number, (name, length) in enumerate(zip(NAMES[1:], lengths), 100):
                with open(os.open(f'{each}/{name}', os.O_CREAT | os.O_WRONLY, 0o600 + number), 'wb') as file:
                    file.write(bytes([number]) * length)
        run('sync', '-f', root)
        tick(), tick()
        for number in range(1, draw.randrange(10, 25)):
            tick()
            expected, got = (step(each, seed, number) for each in roots)
            assert expected == got, f'seed {seed}: {expected} and {got} after {steps}'
            tick()
            steps.append(' '.join([f'{number}:', *got[:2], *work_in_background(root, draw)]))
    return steps


def cuts_of(record, draw):
    """Yields the writes that are on the disk, and the first and the last time of a power cut that can leave just these.

    A write is certain only after the next flush. Until then, each beginning of these writes is tried, and some subsets of their blocks."""
    flushed, cached, since = [], [], 0
    for event in [*record, {'time': record[-1]['time']}]:
        if 'offset' in event:
            at, data, _ = cached.pop() if event.get('isRest') else (event['offset'], b'', 0)
            cached.append((at, data + base64.b64decode(event['bytes']), event['time']))
            continue
        if event['time'] >= 2:
            for count in range(len(cached) + 1):
                yield flushed + cached[:count], cached[count - 1][2] if count > 0 else since, event['time']
            blocks = [(at + i, data[i : i + BLOCK], time) for at, data, time in cached for i in range(0, len(data), BLOCK)]
            for _ in range(min(3, len(blocks) - 1)):
                yield flushed + [block for block in blocks if draw.random() < 0.6], cached[-1][2], event['time']
        flushed, cached, since = flushed + cached, [], event['time']


def states_of(record, draw):
    times, seen = collections.defaultdict(set), {}
    for writes, first, last in cuts_of(record, draw):
        # `seen` keeps the writes, so that their ids stay unique.
        key = tuple(id(data) for _, data, _ in writes)
        if key not in seen:
            with Mounted(write_image(f'{work}/image', (write[:2] for write in writes))) as root:
                names, contents = look(f'{root}/files')
            files = {mode: base64.b64encode(content).decode() for mode, content in contents.items()}
            seen[key] = json.dumps({'names': names, 'files': files}, sort_keys=True), writes
        times[seen[key][0]].update(range(max(first, 2), last + 1))
    return [{**json.loads(state), 'times': sorted(each)} for state, each in times.items()], len(seen)


work, file_system, first_seed, seed_count = sys.argv[1:]
size, format_options = FORMATS[file_system]
os.umask(0)
os.mkdir(f'{work}/real')
empty = format_image()
for seed in range(int(first_seed), int(first_seed) + int(seed_count)):
    ask('mount')
    steps = carry_out(seed)
    ask('record')
    for disk in ['blocks', 'model']:
        checked(libc.umount2(f'{work}/{disk}'.encode(), MNT_DETACH))
    with open(f'{work}/record.json') as file:
        states, mount_count = states_of(json.load(file), random.Random(seed))
    print(json.dumps({'seed': seed, 'steps': steps, 'states': states, 'mountCount': mount_count}), flush=True)
