"""Pushes three records, and checks that those whose push has succeeded come back."""
import sys

import queuelib

role, folder = sys.argv[1:]
queue = queuelib.LifoDiskQueue(f"{folder}/q")
if role == "run":
    pushed = []
    for digit in "012":
        try:
            queue.push(digit.encode() * 9000)
            pushed.append(digit)
        except OSError:
            pass
    queue.close()
    print(*pushed)
else:
    for digit in reversed(sys.stdin.read().split()):
        assert queue.pop() == digit.encode() * 9000
