"""The application for Celery. As a program, it enqueues a job for each argument."""

import os
import sys

import celery
from app import job

app = celery.Celery(broker=os.environ["APP_REDIS"])
task = app.task(job)

if __name__ == "__main__":
    for key in sys.argv[1:]:
        task.delay(key)
