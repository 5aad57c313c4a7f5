#!/usr/bin/env python3
"""Wrong: all nodes count from 1."""
from node import node

last = 0


@node.on
def generate(body):
    global last
    last += 1
    return {"id": last}


node.run()
