#!/usr/bin/env python3
"""Each node sums up its own deltas. Nodes keep sending each other their sums; a version tells the newest from the others."""
from node import node

sums = {}  # node: [version, sum]


@node.on
def add(body):
    version, total = sums.get(node.id, [0, 0])
    sums[node.id] = [version + 1, total + body["delta"]]


@node.on
def read(body):
    return {"value": sum(total for _, total in sums.values())}


@node.on
def replicate(body):
    for owner, versioned in body["sums"].items():
        sums[owner] = max(sums.get(owner, [0, 0]), versioned)


node.every(0.5, lambda: node.send_to_peers({"type": "replicate", "sums": sums}))
node.run()
