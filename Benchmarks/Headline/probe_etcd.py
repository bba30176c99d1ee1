"""probe_etcd.py ADDRESS RATE SECONDS TIMEOUT: puts to an etcd member at a fixed rate, whether or not earlier puts were answered.

It prints a line for each put, as `raft bench --history` does. etcd's load generator reports no such times.
"""
import http.client
import json
import ssl
import sys
import time
from concurrent.futures import ThreadPoolExecutor


def put(address: str, tls: ssl.SSLContext, timeout: int) -> dict[str, object]:
    start = time.monotonic_ns()
    connection = http.client.HTTPSConnection(address, context=tls, timeout=timeout)
    try:
        connection.request("POST", "/v3/kv/put", json.dumps({"key": "a2V5", "value": "dmFsdWU="}))
        is_acknowledged = connection.getresponse().status == 200
    except (OSError, http.client.HTTPException):
        is_acknowledged = False
    finally:
        connection.close()
    return {"out": "ok" if is_acknowledged else "unknown", "call_ns": start, "return_ns": time.monotonic_ns()}


def main(address: str, rate: int, seconds: int, timeout: int) -> None:
    tls = ssl.create_default_context(cafile="ca.pem")
    tls.load_cert_chain("client-load.pem", "client-load-key.pem")
    puts = []
    with ThreadPoolExecutor(max_workers=rate * seconds) as threads:
        first = time.monotonic()
        for number in range(rate * seconds):
            time.sleep(max(first + number / rate - time.monotonic(), 0))
            puts.append(threads.submit(put, address, tls, timeout))
    for outcome in puts:
        print(json.dumps(outcome.result()))


if __name__ == "__main__":
    main(sys.argv[1], *map(int, sys.argv[2:]))
