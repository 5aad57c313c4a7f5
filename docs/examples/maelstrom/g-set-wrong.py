#!/usr/bin/env python3
"""Wrong: the larger set replaces the smaller one, whose own elements are lost."""
from node import node

elements = set()


@node.on
def add(body):
    elements.add(body["element"])


@node.on
def read(body):
    return {"value": list(elements)}


@node.on
def replicate(body):
    if len(body["elements"]) > len(elements):
        elements.clear()
        elements.update(body["elements"])


node.every(0.5, lambda: node.send_to_peers({"type": "replicate", "elements": list(elements)}))
node.run()
