# A stored function that increments a counter, on one hot key and then over uniform keys, against the same function in VShard.
kind: functions
outstanding: 64
keys: 100000
seconds: 6
warmUpSeconds: 1
