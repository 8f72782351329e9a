# The space of an idle store after 95 % of its records have expired.
kind: operations
steps: [expiry]
