-- One instance of a VShard cluster. The first argument is its number: 0 is the router, 1.. the storages.
--   tarantool vshard.lua NUMBER FIRST_PORT SHARDS BUCKETS WORKERS
-- It serves on FIRST_PORT + NUMBER, and is asked by functions alone.
local number, first_port, shards, buckets, workers = tonumber(arg[1]), tonumber(arg[2]), tonumber(arg[3]),
    tonumber(arg[4]), tonumber(arg[5])
local source = assert(os.getenv('VSHARD_SRC'), 'VSHARD_SRC names a checkout of vshard')
package.path = source .. '/?.lua;' .. source .. '/?/init.lua;' .. package.path
local clock = require('clock')
vshard = require('vshard')

local function uuid(kind, i) return ('%s%07d-0000-4000-8000-000000000000'):format(kind, i) end

local function config(count)
    local sharding = {}
    for i = 1, count do
        local uri = ('storage:storage@127.0.0.1:%d'):format(first_port + i)
        sharding[uuid('a', i)] = {replicas = {[uuid('b', i)] = {uri = uri, name = 's' .. i, master = true}}}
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
        vshard.storage.cfg(cfg, uuid('b', number))
    end
    return true
end

if number == 0 then
    box.cfg{listen = '127.0.0.1:' .. first_port, wal_mode = 'none'}
    configure(shards)
    function bootstrap() return assert(vshard.router.bootstrap({timeout = 30})) end
    function known() return vshard.router.info().bucket.unknown == 0 end
    -- `records` alternates keys and values.
    function put(key, records)
        local bucket = vshard.router.bucket_id_strcrc32(key)
        local done, err = vshard.router.callrw(bucket, 'store', {bucket, records})
        if not done then error(err) end
        return true
    end
    function get(key, records)
        local found, err = vshard.router.callro(vshard.router.bucket_id_strcrc32(key), 'find', records)
        if err ~= nil then error(err) end
        return found
    end
    -- The deadline of Etalon's calls. VShard's default is 0.5 s.
    local patient = {timeout = 10}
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
    function held()
        return {box.space._bucket.index.status:count({'active'}), box.space._bucket:len()}
    end
end
box.schema.user.grant('guest', 'super', nil, nil, {if_not_exists = true})
ready = function() return true end
