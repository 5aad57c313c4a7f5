"""A counter in a file: `counter.py run DIR` counts to 5, and `counter.py check DIR` checks it after a crash."""
import os
import sys

command, folder = sys.argv[1:]
path = f'{folder}/counter'


def save(value):
    with open(f'{path}.new', 'w') as file:
        file.write(f'{value}\n')
        file.flush()
    os.rename(f'{path}.new', path)
    directory = os.open(folder, os.O_RDONLY)
    os.fsync(directory)
    os.close(directory)


def load():
    if not os.path.exists(path):
        return 0
    with open(path) as file:
        return int(file.read())


if command == 'run':
    for value in range(1, 6):
        save(value)
        print(f'saved {value}', flush=True)
else:
    acknowledged = len(sys.stdin.readlines())
    # The step that the crash interrupted may have happened or not.
    assert load() in (acknowledged, acknowledged + 1), f'{acknowledged} was acknowledged, but the counter is {load()}'
    save(99)
    assert load() == 99
