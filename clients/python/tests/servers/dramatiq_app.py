"""The application for Dramatiq. As a program, it enqueues a job for each argument."""

import os
import sys

import dramatiq
from app import job
from dramatiq.brokers.redis import RedisBroker

dramatiq.set_broker(RedisBroker(url=os.environ["APP_REDIS"]))
actor = dramatiq.actor(job)

if __name__ == "__main__":
    for key in sys.argv[1:]:
        actor.send(key)
