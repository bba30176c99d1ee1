"""Calls replicated actors over HTTP, with only the standard library. See docs/library/http.md.

    tls = ssl.create_default_context(cafile="ca.pem")
    tls.load_cert_chain("client.pem", "client-key.pem")
    print(Actors("localhost:7101", tls).call("counter", "tea", "increment"))
"""
import http.client
import json
import random
import ssl
import time
import urllib.parse
import uuid

CERTIFICATE_ERRORS = {
    "CERTIFICATE_VERIFY_FAILED", "SSLV3_ALERT_BAD_CERTIFICATE", "SSLV3_ALERT_CERTIFICATE_EXPIRED",
    "SSLV3_ALERT_CERTIFICATE_REVOKED", "SSLV3_ALERT_CERTIFICATE_UNKNOWN", "SSLV3_ALERT_HANDSHAKE_FAILURE",
    "SSLV3_ALERT_UNSUPPORTED_CERTIFICATE", "TLSV1_ALERT_UNKNOWN_CA", "TLSV13_ALERT_CERTIFICATE_REQUIRED",
}


class ActorError(Exception):
    def __init__(self, status: int, body: dict):
        super().__init__(body["message"])
        self.status = status
        self.reason = body["reason"]
        self.field = body.get("field")
        self.may_have_applied = body["mayHaveApplied"]


class Actors:
    """One connection to a host or a load balancer. Give each thread its own."""

    def __init__(self, address: str, tls: ssl.SSLContext, patience: float = 60):
        self._connection = http.client.HTTPSConnection(address, context=tls, timeout=15)
        self._patience = patience

    def call(self, kind: str, id: str, name: str, fields=None, key: str | None = None):
        """Returns the reply. Repeats the call for up to `patience` seconds; the key makes a message count once."""
        key = key or str(uuid.uuid4())
        deadline = time.monotonic() + self._patience
        may_have_applied = False
        pause = 0.2
        while True:
            try:
                return self.attempt(kind, id, name, fields, key)
            except ActorError as error:
                error.may_have_applied |= may_have_applied
                may_have_applied = error.may_have_applied
                if error.status not in (408, 429, 503, 504) or time.monotonic() > deadline:
                    raise
            except (OSError, http.client.HTTPException) as error:
                may_have_applied = True
                # Failed handshakes count against an address, which all callers behind a load balancer share.
                if getattr(error, "reason", None) in CERTIFICATE_ERRORS or time.monotonic() > deadline:
                    self.close()
                    raise
            self.close()  # A load balancer then chooses another host.
            time.sleep(random.uniform(pause / 2, pause))
            pause = min(2 * pause, 4)

    def attempt(self, kind: str, id: str, name: str, fields=None, key: str | None = None):
        """Sends one request."""
        headers = {"Content-Type": "application/json"}
        if key:
            headers["Idempotency-Key"] = key
        path = f"/actors/{kind}/{urllib.parse.quote(id, safe='')}/{name}"
        self._connection.request("POST", path, json.dumps({} if fields is None else fields), headers)
        response = self._connection.getresponse()
        body = json.load(response)
        if response.status != 200:
            raise ActorError(response.status, body)
        return body

    def close(self):
        """The next call connects again."""
        self._connection.close()
