# A stored function that increments a counter.
kind: functions
outstanding: 64
keys: 100000
seconds: 3
