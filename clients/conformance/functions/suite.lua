-- The stored functions of the conformance suite.
local suite = {}

suite.echo = etalon.read_only(function(_, args)
  return args
end)

-- Not idempotent: a call that is lost or applied twice shows in the results.
suite.increment = etalon.read_write(function(tx, args)
  local count = tonumber(tx.space.counters:get(args.key) or "0") + 1
  tx.space.counters:put(args.key, tostring(count))
  return count
end)

-- The shard has to remember a result of args.bytes.
suite.pad = etalon.read_write(function(tx, args)
  tx.space.other:put("pad", "")
  return string.rep("x", args.bytes)
end)

suite.write_then_fail = etalon.read_write(function(tx, args)
  tx.space.counters:put(args.key, "1")
  return nil, { code = "ON_PURPOSE", message = "failed on purpose" }
end)

suite.raise = etalon.read_only(function()
  error("raised on purpose")
end)

suite.spin = etalon.read_only(function()
  while true do
  end
end)

-- For map calls: increments the mark args.key of every sharding key in the bucket. Padding makes the results span pages.
suite.mark = etalon.read_write(function(tx, args)
  local count = 0
  for key, value, owner in tx.space.marks:scan() do
    if key == args.key then
      tx.space.marks:of(owner):put(key, tostring(tonumber(value) + 1))
      count = count + 1
    end
  end
  return { count = count, padding = string.rep("x", args.padding or 0) }
end)

-- For map calls: counts the marks args.key in the bucket, and fails in the bucket of the sharding key args.fail.
suite.count = etalon.read_only(function(tx, args)
  local count = 0
  for key, _, owner in tx.space.marks:scan() do
    if key == args.key then
      if owner == args.fail then
        return nil, { code = "ON_PURPOSE", message = "failed on purpose" }
      end
      count = count + 1
    end
  end
  return count
end)

return suite
