#!/usr/bin/python3
"""A small web shop. Each request stores an order in PostgreSQL, and counts a visit in Redis.

`shop migrate` applies the files *.sql next to it, each once. Its version is the name of its directory.
"""
import json
import os
import socket
import sys
from contextlib import closing
from pathlib import Path
from wsgiref.simple_server import make_server

import psycopg2
import redis

RELEASE = Path(__file__).resolve().parent


def connect():
    return closing(psycopg2.connect(os.environ["DATABASE_URL"]))


def migrate():
    with connect() as database, database, database.cursor() as cursor:
        cursor.execute("create table if not exists migrations (name text primary key)")
        for file in sorted(RELEASE.glob("*.sql")):
            cursor.execute("insert into migrations values (%s) on conflict do nothing", [file.name])
            if cursor.rowcount == 1:
                cursor.execute(file.read_text())


def answer(_request, respond):
    with connect() as database, database, database.cursor() as cursor:
        cursor.execute("insert into orders default values; select count(*) from orders")
        (orders,) = cursor.fetchone()
    with redis.Redis(os.environ["REDIS_HOST"], password=os.environ["REDIS_PASSWORD"]) as cache:
        visits = cache.incr("visits")
    respond("200 OK", [("Content-Type", "application/json")])
    page = {"host": socket.gethostname(), "version": RELEASE.name, "orders": orders, "visits": visits}
    return [json.dumps(page).encode()]


if sys.argv[1] == "migrate":
    migrate()
else:
    make_server("", 8000, answer).serve_forever()
