#!/usr/bin/env python3
"""Wrong with more than one node: each has logs of its own, so two messages get the same offset."""
from collections import defaultdict

from node import node

logs = defaultdict(list)
committed = {}


@node.on
def send(body):
    log = logs[body["key"]]
    log.append([len(log), body["msg"]])
    return {"offset": len(log) - 1}


@node.on
def poll(body):
    return {"msgs": {key: logs[key][offset:] for key, offset in body["offsets"].items()}}


@node.on
def commit_offsets(body):
    for key, offset in body["offsets"].items():
        committed[key] = max(committed.get(key, 0), offset)


@node.on
def list_committed_offsets(body):
    return {"offsets": {key: committed[key] for key in body["keys"] if key in committed}}


node.run()
