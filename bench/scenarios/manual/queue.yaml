# Taking a job from a new queue, and after 200,000 jobs.
kind: operations
steps: [queue]
