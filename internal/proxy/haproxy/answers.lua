-- Actions of HAProxy in front of the services. Rendered by devctl.

local repeat_seconds = 3 -- how long a client may take to send its request again
local max_awaited = 10000

-- The requests that clients are about to send again, by a hash of their URL and their address.
local awaited = {}
local awaited_size = 0

local function await_repeat(txn, request)
    if awaited_size >= max_awaited then
        awaited = {}
        awaited_size = 0
    end
    local now = core.now().sec
    local entry = awaited[request]
    if entry == nil or entry.ends < now then
        entry = {count = 0}
        awaited[request] = entry
        awaited_size = awaited_size + 1
    end
    entry.count = entry.count + 1
    entry.ends = now + repeat_seconds
    txn:set_var("proc.repeats_end", entry.ends) -- after this time, no request pays for find-repeat
end

core.register_action("find-repeat", {"http-req"}, function(txn)
    local entry = awaited[txn:get_var("txn.repeatable")]
    if entry ~= nil and entry.count > 0 and entry.ends >= core.now().sec then
        entry.count = entry.count - 1
        txn:set_var("txn.repeated", true)
    end
end)

local function has_left(txn)
    return not txn.req:may_recv() and txn.req:input() + txn.req:output() == 0 -- a full buffer receives nothing either
end

core.register_action("unanswered", {"tcp-res"}, function(txn)
    if has_left(txn) then -- HAProxy itself must end this session. With compression, it would otherwise stay for ever
        return act.CONTINUE
    end
    local request = txn:get_var("txn.repeatable")
    if request == nil or txn:get_var("txn.repeated") or txn:get_var("txn.tries") then
        txn:done({
            status = 502,
            headers = {["content-type"] = {"text/plain"}, ["cache-control"] = {"no-cache"}},
            body = "The service has given no valid answer.\n",
        })
    else
        await_repeat(txn, request)
        if txn:get_var("txn.begun") then
            log_if_slow(txn)
        end
        return act.ABORT -- without an answer, the client sends it again
    end
end)

-- Unlike a condition that waits for the answer, this lets HAProxy repeat the request if none comes.
core.register_action("await-answer", {"tcp-res"}, function(txn)
    if txn.f:status() == nil and txn.res:may_recv() then
        return act.YIELD
    end
    return act.CONTINUE -- without a result, HAProxy would take the last one
end)

-- HAProxy does not compress an answer that has an encoding. A later rule removes this one.
core.register_action("keep-plain", {"tcp-res"}, function(txn)
    txn.http:res_add_header("content-encoding", "identity")
    txn:set_var("txn.plain", true)
end)
