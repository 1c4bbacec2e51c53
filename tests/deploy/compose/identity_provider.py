"""A minimal OAuth 2 server on loopback: the client credentials grant, with RS256 tokens that Kafka verifies."""

import base64
import http.server
import json
import subprocess
import time

from processes import run

AUDIENCE, ISSUER = "kafka", "identity-provider"


def encode(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class IdentityProvider(http.server.ThreadingHTTPServer):
    """Issues tokens at `url` to one client. `key_set` is the file with its public key."""

    def __init__(self, folder, client, secret):
        super().__init__(("127.0.0.1", 0), TokenRequest)
        self.url = f"http://127.0.0.1:{self.server_port}/token"
        self.client = client
        self.authorization = "Basic " + base64.b64encode(f"{client}:{secret}".encode()).decode()
        self.key, self.key_set = folder / "issuer.pem", folder / "jwks.json"
        run(["openssl", "genrsa", "-out", self.key, "2048"])
        modulus = bytes.fromhex(run(["openssl", "rsa", "-in", self.key, "-noout", "-modulus"]).partition("=")[2])
        self.key_set.write_text(json.dumps({"keys": [{"kty": "RSA", "kid": "1", "e": "AQAB", "n": encode(modulus)}]}))

    def token(self):
        now = int(time.time())
        claims = {"iss": ISSUER, "sub": self.client, "aud": AUDIENCE, "iat": now, "exp": now + 3600}
        parts = ({"alg": "RS256", "kid": "1"}, claims)
        signed = ".".join(encode(json.dumps(part).encode()) for part in parts)
        signature = subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", self.key], input=signed.encode())
        return f"{signed}.{encode(signature)}"


class TokenRequest(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        is_known = self.headers["Authorization"] == self.server.authorization
        answer = (
            {"access_token": self.server.token(), "token_type": "Bearer"} if is_known else {"error": "invalid_client"}
        )
        self.send_response(200 if is_known else 401)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())
