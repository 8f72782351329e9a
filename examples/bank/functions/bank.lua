-- A customer is a sharding key. Its accounts and transfers are records under that key, so they
-- share a bucket and one function can change them all atomically.
local bank = {}

local function balance_of(tx, account)
  local value = tx.space.accounts:get(account)
  if not value then
    error({ code = "NO_SUCH_ACCOUNT", message = "there is no account " .. account })
  end
  return json.decode_exact(value).balance
end

local function set_balance(tx, account, balance)
  tx.space.accounts:put(account, json.encode({ balance = balance }))
end

-- Moves args.amount from the account args.from to the account args.to, and records the transfer.
bank.transfer = etalon.strict.read_write(function(tx, args)
  if math.type(args.amount) ~= "integer" or args.amount <= 0 or args.from == args.to then
    return nil, { code = "BAD_TRANSFER", message = "name two accounts and a positive whole amount" }
  end
  local from, to = balance_of(tx, args.from), balance_of(tx, args.to)
  if from < args.amount then
    return nil, { code = "INSUFFICIENT_FUNDS", message = args.from .. " holds only " .. from }
  end
  set_balance(tx, args.from, from - args.amount)
  set_balance(tx, args.to, to + args.amount)

  local customer = json.decode_exact(tx.space.customers:get("profile") or "{}")
  customer.transfers = (customer.transfers or 0) + 1
  tx.space.customers:put("profile", json.encode(customer))
  tx.space.transfers:insert(string.format("%010d", customer.transfers), json.encode(args))
  return { number = customer.transfers, from = from - args.amount, to = to + args.amount }
end)

-- Returns the money of one customer or, in a map call, of all customers in a bucket.
bank.total = etalon.strict.read_only(function(tx)
  local total = 0
  for _, value in tx.space.accounts:scan() do
    total = total + json.decode_exact(value).balance
  end
  return total
end)

return bank
