-- One instance of a VShard cluster. The first argument is its number: 0 is the router, 1 to 16 are the masters,
-- and the asynchronous replicas of master N are N + 16, N + 32 and so on. REPLICAS includes the master.
--   tarantool vshard.lua NUMBER FIRST_PORT SHARDS BUCKETS WORKERS [REPLICAS]
-- It serves on FIRST_PORT + NUMBER, and is asked by functions alone.
local number, first_port, shards, buckets, workers = tonumber(arg[1]), tonumber(arg[2]), tonumber(arg[3]),
    tonumber(arg[4]), tonumber(arg[5])
local replicas = tonumber(arg[6] or 1)
local MOST_SHARDS = 16
local is_replica = number > MOST_SHARDS
local source = assert(os.getenv('VSHARD_SRC'), 'VSHARD_SRC names a checkout of vshard')
package.path = source .. '/?.lua;' .. source .. '/?/init.lua;' .. package.path
local clock = require('clock')
vshard = require('vshard')

local function uuid(kind, i) return ('%s%07d-0000-4000-8000-000000000000'):format(kind, i) end
local function uri(i) return ('storage:storage@127.0.0.1:%d'):format(first_port + i) end

local function config(count)
    local sharding = {}
    for i = 1, count do
        local members = {}
        for n = i, replicas * MOST_SHARDS, MOST_SHARDS do
            members[uuid('b', n)] = {uri = uri(n), name = 's' .. n, master = n == i}
        end
        sharding[uuid('a', i)] = {replicas = members}
    end
    return {sharding = sharding, bucket_count = buckets, rebalancer_max_sending = workers}
end

-- The cluster has so many shards from now on.
function configure(count)
    local cfg = config(count)
    if number == 0 then
        vshard.router.cfg(cfg)
    else
        cfg.wal_mode, cfg.memtx_memory = 'fsync', 16 * 1024 * 1024 * 1024
        -- Masters never change here. The default, a full mesh, would send every row to each replica more than once.
        cfg.replication = is_replica and {uri((number - 1) % MOST_SHARDS + 1)} or {}
        vshard.storage.cfg(cfg, uuid('b', number))
    end
    return true
end

if number == 0 then
    box.cfg{listen = '127.0.0.1:' .. first_port, wal_mode = 'none'}
    configure(shards)
    function bootstrap() return assert(vshard.router.bootstrap({timeout = 30})) end
    function known() return vshard.router.info().bucket.unknown == 0 end
    -- The deadline of Etalon's calls. VShard's default is 0.5 s.
    local patient = {timeout = 10}
    -- `records` alternates keys and values.
    function put(key, records)
        local bucket = vshard.router.bucket_id_strcrc32(key)
        local done, err = vshard.router.callrw(bucket, 'store', {bucket, records}, patient)
        if not done then error(err) end
        return true
    end
    -- Reads go to the master, as Etalon's go to the leader.
    local read = replicas > 1 and vshard.router.callrw or vshard.router.callro
    function get(key, records)
        local found, err = read(vshard.router.bucket_id_strcrc32(key), 'find', records, patient)
        if err ~= nil then error(err) end
        return found
    end
    function increment(key)
        local bucket = vshard.router.bucket_id_strcrc32(key)
        local value, err = vshard.router.callrw(bucket, 'increment', {bucket, key}, patient)
        if value == nil then error(err) end
        return value
    end
else
    configure(shards)
    box.once('records', function()
        local records = box.schema.space.create('records')
        records:create_index('key', {parts = {{1, 'string'}}})
        records:create_index('bucket_id', {parts = {{2, 'unsigned'}}, unique = false})
    end)
    local function replace(bucket, records)
        for i = 1, #records, 2 do box.space.records:replace({records[i], bucket, records[i + 1]}) end
        return true
    end
    function store(bucket, records)
        if #records == 2 then return replace(bucket, records) end
        return box.atomic(replace, bucket, records)
    end
    function find(key) return box.space.records:get(key) end
    -- The same work as counter.increment in bench/load/collection.cc. The fiber does not yield between get and replace.
    function increment(bucket, key)
        local value = tonumber(box.space.records:get(key)[3]) + 1
        box.space.records:replace({key, bucket, value})
        return value
    end
    function sum_counters()
        local sum = 0
        for _, record in box.space.records:pairs() do sum = sum + tonumber(record[3]) end
        return sum
    end
    -- When buckets were frozen here and when they became writable here, by the clock of the machine.
    local frozen, active = {}, {}
    box.space._bucket:on_replace(function(_, new)
        if new == nil then return end
        local list = new.status == 'readonly' and frozen or new.status == 'active' and active
        if list then table.insert(list, {new.id, clock.monotonic()}) end
    end)
    function forget_moves() frozen, active = {}, {} return true end
    function moves() return {frozen, active} end
    function replicas_attached()
        local count = 0
        for _, member in pairs(box.info.replication) do
            if member.downstream and member.downstream.status == 'follow' then count = count + 1 end
        end
        return count == replicas - 1
    end
    function held()
        -- The rebalancer sleeps for 10 s if a new master has not yet synced with its replicas. That is no cost of the move.
        if replicas > 1 and number == 1 and #frozen == 0 then vshard.storage.rebalancer_wakeup() end
        return {box.space._bucket.index.status:count({'active'}), box.space._bucket:len()}
    end
end
if not is_replica then box.schema.user.grant('guest', 'super', nil, nil, {if_not_exists = true}) end
ready = function() return true end
