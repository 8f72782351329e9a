"""Enqueues an RQ job for each argument. Without any, it is a worker that has imported the application before it forks."""

import os
import sys

import redis
import rq
from app import job

queue = rq.Queue(connection=redis.Redis.from_url(os.environ["APP_REDIS"]))
for key in sys.argv[1:]:
    queue.enqueue(job, key)
if not sys.argv[1:]:
    rq.Worker([queue], connection=queue.connection).work()
