"""Runs statements with one of Python's database clients. ../client-process.ts describes the input and output."""
import importlib
import os
import sys
import threading
from typing import Any

MODULE = sys.argv[1]
driver = importlib.import_module(MODULE)
connections: dict[str, Any] = {}


def connect(host: str, port: str, settings: str = "") -> Any:
    if MODULE == "psycopg2":
        connection = driver.connect(settings)
        connection.autocommit = True
        return connection
    pairs = (pair.split("=") for pair in settings.split(", ") if pair)
    options = {name: int(value) for name, value in pairs}
    if MODULE == "redis":
        return driver.Redis(host, int(port), password="secret", **options)
    return driver.connect(host=host, port=int(port), user="shop", database="shop", autocommit=True, **options)


def run(name: str, statement: str, *target: str) -> None:
    answer = "ok"
    try:
        if name not in connections:
            connections[name] = connect(*target)
        if MODULE == "redis":
            connections[name].execute_command(*statement.split())
        else:
            connections[name].cursor().execute(statement)
    except Exception as error:
        # Dropping the last reference closes the connection.
        connections.pop(name, None)
        answer = repr(error)
    # A single write, so that the lines of threads do not mix.
    os.write(1, f"{name}\t{answer}\n".encode())


for line in sys.stdin:
    threading.Thread(target=run, args=line.rstrip("\n").split("\t"), daemon=True).start()
