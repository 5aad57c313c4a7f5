"""Shows two bugs of PySyncObj without Faultline, with its default batch size. Three nodes run in this process, on ports of loopback.

    python3 pysyncobj-batches.py stall     a former leader never catches up
    python3 pysyncobj-batches.py chunks    a large command ends a follower with an EOFError
"""
import sys
import time

from pysyncobj import SyncObj, SyncObjConf, replicated

ADDRESSES = ['127.0.0.1:29510', '127.0.0.1:29511', '127.0.0.1:29512']
BATCH_BYTES = SyncObjConf().appendEntriesBatchSizeBytes
partitioned = set()


class Counter(SyncObj):
    def __init__(self, address):
        others = [other for other in ADDRESSES if other != address]
        super().__init__(address, others, SyncObjConf(autoTick=False))
        self.count = 0

    @replicated
    def add(self, padding):
        self.count += 1


def obey_partition(node):
    transport = node._SyncObj__transport
    send = transport.send

    def send_unless_partitioned(peer, message):
        is_cut = (node.selfNode.id in partitioned) != (peer.id in partitioned)
        return is_cut or send(peer, message)

    transport.send = send_unless_partitioned


def run(seconds):
    end = time.time() + seconds
    while time.time() < end:
        for node in nodes:
            node.doTick(0.002)


def leader():
    return next(node for node in nodes if node._isLeader() and node.selfNode.id not in partitioned)


def stall():
    old = leader()
    partitioned.add(old.selfNode.id)
    for _ in range(5):
        old.add('never committed')
    run(4)
    new = leader()
    for _ in range(2000):
        new.add('x' * 100)
    run(1)
    # A third leader begins at the end of its log, and must go back by more than one batch.
    partitioned.clear()
    partitioned.add(new.selfNode.id)
    run(5)
    partitioned.clear()
    run(30)
    print('applied commands, 30 s after the last partition:', [node.count for node in nodes])


def chunks():
    for size in range(2 * BATCH_BYTES - 60, 2 * BATCH_BYTES, 5):
        print('a command with', size, 'bytes', flush=True)
        leader().add('x' * size)
        run(0.5)


nodes = [Counter(address) for address in ADDRESSES]
for each in nodes:
    obey_partition(each)
run(4)
{'stall': stall, 'chunks': chunks}[sys.argv[1]]()
