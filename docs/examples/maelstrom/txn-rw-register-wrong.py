#!/usr/bin/env python3
"""Wrong for read committed: writes are sent one by one. If a transaction writes a key twice, both writes have the same timestamp,
and the other nodes keep the first, which the transaction never committed."""
from node import node

registers = {}  # key: [timestamp, value]
clock = 0


@node.on
def txn(body):
    global clock
    clock += 1
    for step in body["txn"]:
        f, key, value = step
        if f == "w":
            registers[key] = [clock, value]
            node.send_to_peers({"type": "write", "key": key, "register": registers[key]})
        elif key in registers:
            step[2] = registers[key][1]
    return {"txn": body["txn"]}


@node.on
def write(body):
    global clock
    timestamp = body["register"][0]
    if timestamp > registers.get(body["key"], [0])[0]:
        registers[body["key"]] = body["register"]
    clock = max(clock, timestamp)


node.run()
