#!/usr/bin/env python3
"""An id has 63 bits: the node's number, and the time in microseconds. Nodes need not talk to each other."""
import time

from node import node

last = 0


@node.on
def generate(body):
    global last
    last = max(last + 1, time.time_ns() // 1000)
    return {"id": node.ids.index(node.id) << 56 | last}


node.run()
