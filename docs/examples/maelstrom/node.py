"""What the Python examples share: handlers for messages, and a timer. Only one of them runs at a time."""
import json
import sys
import threading
import time


class Node:
    def __init__(self):
        self.id = None
        self.ids = []
        self.peers = []
        self.handlers = {"init": self.init}
        self.lock = threading.Lock()

    def init(self, body):
        self.id, self.ids = body["node_id"], body["node_ids"]
        self.peers = [other for other in self.ids if other != self.id]

    def on(self, handler):
        """Handles the messages whose type is the function's name. The function returns the fields of its reply."""
        self.handlers[handler.__name__] = handler

    def every(self, seconds, action):
        def repeat():
            while True:
                time.sleep(seconds)
                with self.lock:
                    action()

        threading.Thread(target=repeat, daemon=True).start()

    def send(self, dest, body):
        # Without the flush, the line would wait in a buffer.
        print(json.dumps({"src": self.id, "dest": dest, "body": body}), flush=True)

    def send_to_peers(self, body):
        for peer in self.peers:
            self.send(peer, body)

    def run(self):
        for line in sys.stdin:
            message = json.loads(line)
            body = message["body"]
            with self.lock:
                fields = self.handlers[body["type"]](body) or {}
                if "msg_id" in body:
                    self.send(message["src"], {**fields, "type": body["type"] + "_ok", "in_reply_to": body["msg_id"]})


node = Node()
