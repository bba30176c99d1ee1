"""Puts, watches and gets a key. Usage: demo.py [CONTEXT-FILE]"""
import sys
from contextlib import closing

from raft_client import Client, Config, Watch

config = Config.load(sys.argv[1] if len(sys.argv) > 1 else "raft-dev/context.json")
with closing(Client(config)) as client, closing(Watch(config, b"demo/")) as watch:
    for value in b"hello", b"world":
        print("put at revision", client.put(b"demo/greeting", value))
        change = next(watch)
        print("watched", change.key, change.value)
    if entry := client.get(b"demo/greeting"):
        print("got", entry.value)
