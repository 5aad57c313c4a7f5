"""Registers in Redis, through redis-py."""
import json
import sys
import threading

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

# Returns the value that it found. A missing key counts as null.
CAS = """
local found = redis.call('GET', KEYS[1]) or 'null'
if found == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) end
return found
"""

pools = {}
output = threading.Lock()


def pool_of(request):
    name = (request["client"], request["address"])
    if name not in pools:
        host, port = request["address"].rsplit(":", 1)
        # The timeout ends the threads of abandoned requests.
        pools[name] = redis.Redis(host, int(port), socket_timeout=10, retry=Retry(NoBackoff(), 0))
    return pools[name]


def carry_out(db, f, key, value):
    if f == "read":
        return {"type": "ok", "value": json.loads(db.get(key) or "null")}
    if f == "write":
        db.set(key, json.dumps(value))
        return {"type": "ok"}
    expected, new = value
    found = json.loads(db.eval(CAS, 1, key, json.dumps(expected), json.dumps(new)))
    if found == expected:
        return {"type": "ok"}
    return {"type": "error", "error": "precondition-failed", "seen": found}


def serve(db, request):
    try:
        answer = carry_out(db, request["f"], request["key"], request["value"])
    except Exception as error:
        print(f"{request['node']}: {error!r}", file=sys.stderr)
        answer = {"type": "error", "error": "internal"}
    with output:
        print(json.dumps({"id": request["id"], **answer}), flush=True)


print(json.dumps({"ready": True}), flush=True)
for line in sys.stdin:
    request = json.loads(line)
    if not request.get("abandon"):
        threading.Thread(target=serve, args=(pool_of(request), request), daemon=True).start()
