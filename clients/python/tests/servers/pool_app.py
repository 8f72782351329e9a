"""Runs a job for each line of its input in a multiprocessing pool with the given start method."""

import multiprocessing
import sys

from app import job

if __name__ == "__main__":
    pool = multiprocessing.get_context(sys.argv[1]).Pool(2)
    for line in sys.stdin:
        pool.apply_async(job, (line.strip(),))
    pool.close()
    pool.join()
