"""A tenant of the example Scheduler, with only the standard library. It submits a job, and follows it until it is done.

    python3 scheduler.py localhost:7001,localhost:7002 ca.pem client.pem client-key.pem "run the report"
"""
import http.client
import itertools
import json
import ssl
import sys
import time
import uuid
from typing import Any, Iterator


class Refusal(Exception):
    """An error that no other member would avoid."""


class Cluster:
    def __init__(self, addresses: list[str], tls: ssl.SSLContext):
        self._addresses = itertools.cycle(addresses)
        self._tls = tls

    def write(self, command: dict[str, Any], patience: float = 60) -> Any:
        """Returns the output. The command is repeated at another member if necessary."""
        headers = {"Content-Type": "application/json"}
        # A key keeps its reply for a day, and the other commands are safe to repeat without one.
        if "submit" in command:
            headers["Idempotency-Key"] = str(uuid.uuid4())
        with self._request("POST", "/commands", json.dumps(command), headers, patience) as response:
            return json.load(response)

    def events(self, position: str, patience: float = 60) -> Iterator[tuple[str, Any]]:
        """Yields each event after the position once, with its own position."""
        while True:
            with self._request("GET", "/events", None, {"Last-Event-ID": position}, patience) as response:
                for fields in messages(response):
                    if fields.get("event") == "error":
                        break  # The next request continues, or is refused for the same reason.
                    position = fields.get("id", position)
                    if "data" in fields:
                        yield position, json.loads(fields["data"])

    def position(self) -> str:
        """Returns the position after the latest event."""
        with self._request("GET", "/events", None, {}, 60) as response:
            return next(messages(response))["id"]

    def _request(self, method: str, path: str, body: str | None, headers: dict[str, str], patience: float) -> http.client.HTTPResponse:
        deadline = time.monotonic() + patience
        while True:
            # A stream is never silent for more than 15 s.
            connection = http.client.HTTPSConnection(next(self._addresses), context=self._tls, timeout=30)
            try:
                connection.request(method, path, body, headers | {"Connection": "close"})
                response = connection.getresponse()
                if response.status == 200:
                    return response
                error = json.load(response)
                if response.status not in (408, 429, 503, 504) or time.monotonic() > deadline:
                    raise Refusal(f"{error['reason']}: {error['message']}")
            except (OSError, http.client.HTTPException) as error:
                if is_about_certificate(error) or time.monotonic() > deadline:
                    raise
            connection.close()
            time.sleep(0.5)


def is_about_certificate(error: Exception) -> bool:
    return isinstance(error, ssl.SSLError) and any(word in (error.reason or "") for word in ("CERTIFICATE", "UNKNOWN_CA"))


def messages(response: http.client.HTTPResponse) -> Iterator[dict[str, str]]:
    """Yields the fields of each complete server-sent event, until the connection ends."""
    fields: dict[str, str] = {}
    try:
        for line in response:
            name, _, value = line.decode().rstrip("\n").partition(": ")
            if name:
                fields[name] = value
            else:
                yield fields
                fields = {}
    except (OSError, http.client.HTTPException):
        return


def main(addresses: str, ca: str, certificate: str, key: str, spec: str) -> None:
    tls = ssl.create_default_context(cafile=ca)
    tls.load_cert_chain(certificate, key)
    cluster = Cluster(addresses.split(","), tls)
    start = cluster.position()
    job = cluster.write({"submit": {"spec": spec}})
    for _, event in cluster.events(start):
        if event["id"] == job["id"]:
            print(f"job {job['id']} is {event['state']}", flush=True)
            if event["state"] == "done":
                return


if __name__ == "__main__":
    if len(sys.argv) != 6:
        sys.exit(__doc__)
    main(*sys.argv[1:])
