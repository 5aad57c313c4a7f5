#!/usr/bin/env python3
"""A grow-only set: nodes keep sending each other all elements, and take the union."""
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
    elements.update(body["elements"])


node.every(0.5, lambda: node.send_to_peers({"type": "replicate", "elements": list(elements)}))
node.run()
