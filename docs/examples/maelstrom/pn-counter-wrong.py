#!/usr/bin/env python3
"""Wrong: it takes the larger sum for the newer one. That is right for g-counter, whose deltas are never negative."""
from node import node

sums = {}


@node.on
def add(body):
    sums[node.id] = sums.get(node.id, 0) + body["delta"]


@node.on
def read(body):
    return {"value": sum(sums.values())}


@node.on
def replicate(body):
    for owner, total in body["sums"].items():
        sums[owner] = max(sums.get(owner, 0), total)


node.every(0.5, lambda: node.send_to_peers({"type": "replicate", "sums": sums}))
node.run()
