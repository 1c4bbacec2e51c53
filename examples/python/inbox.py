#!/usr/bin/env python3
"""Receives what lease-worker delivers. What comes again is answered and not done again; who comes with an outdated fence is refused."""
import argparse
import http.server
import urllib.parse


class Inbox(http.server.BaseHTTPRequestHandler):
    """One request at a time, so that nobody comes between the look at the gate and the effect. (A service keeps both in its database.)"""
    highest, taken = {}, set()      # item: (fence, claim id); idempotency keys, which differ between generations

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        item, key = urllib.parse.unquote(self.headers["Lease-Item"]), self.headers["Idempotency-Key"]
        grant = int(self.headers["Lease-Fence"]), self.headers["Lease-Claim"]
        if grant[0] > self.highest.get(item, (0, None))[0]:
            self.highest[item] = grant
        if grant != self.highest.get(item):
            self.send_error(409, "outdated fence")
            return
        if key not in self.taken:
            self.taken.add(key)
            print("took", item, body.decode(), flush=True)      # yours
        self.send_response(204)
        self.end_headers()

    def log_message(self, *arguments):
        """What is worth a line has one."""


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--address", default="127.0.0.1")
    parser.add_argument("--port", type=int, default=8080)
    options = parser.parse_args()
    http.server.HTTPServer((options.address, options.port), Inbox).serve_forever()


if __name__ == "__main__":
    main()
