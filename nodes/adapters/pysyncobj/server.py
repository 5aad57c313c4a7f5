"""The smallest server around PySyncObj: a replicated dictionary, whose journal is on disk.

Reads are replicated like writes, because the library promises nothing for others. A command that the library reports as discarded has
certainly no effect.
"""
import json, os, sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf, SyncObjException, replicated

own, others, peer_port, client_port, folder = sys.argv[1:]
compaction_entries = int(os.environ.get('COMPACTION_ENTRIES', 0))
batch_bytes = int(os.environ.get('BATCH_BYTES', 0))

class Store(SyncObj):
    def __init__(self):
        conf = SyncObjConf(
            bindAddress='127.0.0.1:' + peer_port,
            journalFile=folder + '/journal',
            connectionRetryTime=0.5,
            # Without a dump, the journal is the only copy on disk, so neither its length nor its age may cause a compaction.
            logCompactionMinEntries=10**9,
            logCompactionMinTime=10**9,
        )
        if compaction_entries > 0:
            conf.fullDumpFile = folder + '/dump'
            conf.logCompactionMinEntries = compaction_entries
        if batch_bytes > 0:
            conf.logCompactionBatchSize = batch_bytes
            conf.appendEntriesBatchSizeBytes = batch_bytes
        super(Store, self).__init__(own, [other for other in others.split(',') if other], conf)
        self.data = {}

    @replicated
    def carry_out(self, f, key, value):
        present = self.data.get(key)
        if f == 'cas' and present != value[0]:
            return {'seen': present}
        if f == 'append':
            self.data[key] = (present or '') + value
        elif f in ('write', 'put', 'cas'):
            self.data[key] = value[1] if f == 'cas' else value
        elif f == 'delete':
            self.data.pop(key, None)
        return {'value': self.data.get(key)}

store = Store()
certain = {FAIL_REASON.QUEUE_FULL, FAIL_REASON.MISSING_LEADER, FAIL_REASON.DISCARDED, FAIL_REASON.REQUEST_DENIED}

class Handler(BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'

    def log_message(self, *_):
        pass

    def answer(self, status, body):
        text = json.dumps(body).encode()
        self.send_response(status)
        self.send_header('content-type', 'application/json')
        self.send_header('content-length', str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def do_GET(self):
        status = store.getStatus()
        leader = status['leader']
        self.answer(200, {'term': status['raft_term'], 'leads': leader is not None and leader.id == own, 'applied': status['last_applied'], 'data': store.data})

    def do_POST(self):
        call = json.loads(self.rfile.read(int(self.headers['content-length'])))
        if call['local']:
            return self.answer(200, {'value': store.data.get(call['key'])})
        try:
            self.answer(200, store.carry_out(call['f'], call['key'], call['value'], sync=True, timeout=5))
        except SyncObjException as failure:
            self.answer(503 if failure.errorCode in certain else 500, {'error': str(failure.errorCode)})

ThreadingHTTPServer(('127.0.0.1', int(client_port)), Handler).serve_forever()
