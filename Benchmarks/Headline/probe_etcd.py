"""probe_etcd.py ADDRESS RATE SECONDS: puts to an etcd member at a fixed rate, whether or not earlier puts were answered.

It prints a line for each acknowledged put, as `raft bench --history` does. etcd's load generator reports no such times.
"""
import http.client
import json
import ssl
import sys
import time
from concurrent.futures import ThreadPoolExecutor

TIMEOUT_SECONDS = 3


def put(address: str, tls: ssl.SSLContext) -> int | None:
    """Returns the time of the acknowledgement."""
    connection = http.client.HTTPSConnection(address, context=tls, timeout=TIMEOUT_SECONDS)
    try:
        connection.request("POST", "/v3/kv/put", json.dumps({"key": "a2V5", "value": "dmFsdWU="}))
        if connection.getresponse().status != 200:
            return None
        return time.monotonic_ns()
    except (OSError, http.client.HTTPException):
        return None
    finally:
        connection.close()


def main(address: str, rate: int, seconds: int) -> None:
    tls = ssl.create_default_context(cafile="ca.pem")
    tls.load_cert_chain("client-load.pem", "client-load-key.pem")
    puts = []
    with ThreadPoolExecutor(max_workers=rate * seconds) as threads:
        for _ in range(rate * seconds):
            puts.append(threads.submit(put, address, tls))
            time.sleep(1 / rate)
    for outcome in puts:
        if acknowledged := outcome.result():
            print(json.dumps({"out": "ok", "return_ns": acknowledged}))


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]))
