# The space of an idle store after 95 % of its records were deleted.
kind: operations
steps: [deletes]
