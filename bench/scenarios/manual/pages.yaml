# The latest 10 records of a sharding key, against gets.
kind: operations
steps: [pages]
