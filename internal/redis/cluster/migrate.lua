-- The steps of a slot migration that no client may interrupt. ARGV: step, ID of the other primary, slot, and what the step needs.
--
-- MIGRATE would delete keys before the target's replicas have them. So the source keeps them under other names for a moment, and lists
-- them in a note. The note travels behind the keys: a member of the target that has it, has them all. A copy of it, the herald, travels
-- ahead of them, and shows what a broken transfer may have left on the target.
local peer, slot = ARGV[2], ARGV[3]
local steps = {}

local function mark(...) redis.call('CLUSTER', 'SETSLOT', slot, ...) end

local function listed(note) return ipairs(note and note ~= '' and cmsgpack.unpack(note).keys or {}) end

-- at_source lets a step use missing keys, for which Redis would refer to the target. The slot is always left migrating.
local function at_source(step)
  return function(name, ...)
    mark('MIGRATING', peer) -- fails before anything has changed
    mark('STABLE')
    local ok, result = pcall(step, name, ...)
    mark('MIGRATING', peer)
    if not ok then error(result, 0) end
    return result
  end
end

-- mark sets the state of all slots up to last.
function steps.mark(last, state)
  for s = tonumber(slot), tonumber(last) do
    slot = s
    if state == 'STABLE' then mark(state) else mark(state, peer) end
  end
  return ''
end

-- take makes the target the owner of all slots up to last. Only an importing slot is announced, so the others hear of all at once.
function steps.take(last)
  local self, first = redis.call('CLUSTER', 'MYID'), slot
  mark('IMPORTING', peer)
  for s = tonumber(last), tonumber(first), -1 do
    slot = s
    if s > tonumber(first) then mark('STABLE') end
    mark('NODE', self)
  end
  return ''
end

-- send moves some keys. It returns their bytes, and how many keys are left.
steps.send = at_source(function(name, id, host, port, timeout, user, password)
  local most_keys, most_bytes, bytes_per_ms = 500, 2 ^ 20, 10000
  if redis.call('EXISTS', name) == 1 then return redis.error_reply('ERR the last keys are not confirmed') end
  local keys, bytes = {}, 0
  for _, key in ipairs(redis.call('CLUSTER', 'GETKEYSINSLOT', slot, most_keys)) do
    if bytes > most_bytes then break end
    keys[#keys + 1], bytes = key, bytes + (redis.call('MEMORY', 'USAGE', key) or 0)
  end
  if #keys == 0 then return {0, 0} end
  local left = redis.call('CLUSTER', 'COUNTKEYSINSLOT', slot) - #keys
  redis.call('UNLINK', name) -- after its first write, a script may exceed maxmemory
  local note, herald = cmsgpack.pack({id = id, keys = keys}), name .. '+'
  redis.call('SET', name, note)
  redis.call('SET', herald, note)
  keys[#keys + 1] = name
  local reply = redis.pcall('MIGRATE', host, port, '', 0, timeout + math.floor(bytes / bytes_per_ms),
    'COPY', 'REPLACE', 'AUTH2', user, password, 'KEYS', herald, unpack(keys))
  redis.call('UNLINK', herald)
  keys[#keys] = nil
  if reply.err then
    redis.call('SET', name, cmsgpack.pack({failed = true, keys = keys})) -- differs from a note that has arrived anyway
    return reply
  end
  for _, key in ipairs(keys) do
    redis.pcall('RENAME', key, name .. ':' .. key) -- fails if it has expired
  end
  return {bytes, left}
end)

-- release deletes the keys that the target's replicas have confirmed.
steps.release = at_source(function(name)
  for _, key in listed(redis.call('GET', name)) do redis.call('UNLINK', name .. ':' .. key) end
  return redis.call('UNLINK', name)
end)

-- note returns the source's note.
steps.note = at_source(function(name) return redis.call('GET', name) or '' end)

-- receipt returns the target's note, unless the source has another one. A target that has taken over then deletes what has arrived
-- of those keys. It has served no client for them. Nor has any target after a broken transfer, while the source takes no writes.
function steps.receipt(name, note, importing, fenced)
  mark('IMPORTING', peer)
  mark('NODE', peer) -- Redis ignores a failover of the source for the slots that it imports
  local ok, receipt = pcall(function()
    local own = redis.call('GET', name) or ''
    local herald = redis.call('GET', name .. '+')
    for _, key in listed(fenced == 'true' and note == '' and herald ~= own and herald) do redis.call('UNLINK', key) end
    if herald then redis.call('UNLINK', name .. '+') end
    if note == '' or note == own then return own end
    local unused = importing == 'false' or fenced == 'true' and cmsgpack.unpack(note).failed
    for _, key in listed(unused and note) do redis.call('UNLINK', key) end
    redis.call('UNLINK', name)
    return ''
  end)
  if importing == 'false' then mark('STABLE') end
  if not ok then error(receipt, 0) end
  return receipt
end

-- recover takes back the keys that have not arrived. A source that has taken over may have missed that keys left, and deletes them.
steps.recover = at_source(function(name, receipt, fenced)
  local note = redis.call('GET', name)
  if note and note ~= receipt then
    for _, key in listed(note) do
      if redis.call('EXISTS', name .. ':' .. key) == 1 then redis.call('RENAME', name .. ':' .. key, key) end
    end
    redis.call('UNLINK', name)
  elseif not note and fenced == 'true' then
    for _, key in listed(receipt) do redis.call('UNLINK', key) end
  elseif not note and receipt ~= '' then
    local keys = cmsgpack.unpack(receipt).keys
    if redis.call('EXISTS', unpack(keys)) > 0 then -- it has crashed in send, and may have taken writes since
      redis.call('UNLINK', name)
      redis.call('SET', name, cmsgpack.pack({keys = keys}))
    end
  end
  return ''
end)

return steps[ARGV[1]](unpack(ARGV, 4))
