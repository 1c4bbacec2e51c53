"""What the tests' own HTTP servers share."""

import contextlib
import http.server
import threading


class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, status, text):
        with contextlib.suppress(ConnectionError):  # of a caller that was killed
            self.send_response(status)
            self.send_header("Content-Length", str(len(body := text.encode())))
            self.end_headers()
            self.wfile.write(body)

    def log_message(self, *_):
        pass


class Server(http.server.HTTPServer):
    """It serves one request at a time, from the start of a `with` to its end."""

    request_queue_size = 128

    def __init__(self, handler):
        super().__init__(("127.0.0.1", 0), handler)

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=[0.01], daemon=True).start()
        return self

    def __exit__(self, *more):
        self.shutdown()
        super().__exit__(*more)
