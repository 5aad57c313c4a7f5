#!/usr/bin/env python3
"""Read committed, and available in a partition: a node runs a transaction alone, and later sends its registers to the others.
Of two writes, that with the higher Lamport timestamp wins."""
from node import node

registers = {}  # key: [timestamp, writer, value]
clock = 0


@node.on
def txn(body):
    global clock
    clock += 1
    for step in body["txn"]:
        f, key, value = step
        if f == "w":
            registers[key] = [clock, node.id, value]
        elif key in registers:
            step[2] = registers[key][2]
    return {"txn": body["txn"]}


@node.on
def replicate(body):
    global clock
    for key, register in body["registers"]:
        registers[key] = max(registers.get(key, register), register)
        clock = max(clock, register[0])


node.every(0.1, lambda: node.send_to_peers({"type": "replicate", "registers": list(registers.items())}))
node.run()
