-- The parts of the request log that rules cannot do. Rendered by devctl.

-- These are as in the rules of the front.
local slow_ms = 1000
local max_lines = 20
local period = 10 -- seconds

-- log_if_slow is for a request that ends without an answer, so that the rules do not see it. Its client may have given up.
function log_if_slow(txn)
    if txn.f:date(0, "ms") - txn:get_var("txn.begun") < slow_ms then
        return
    end
    if txn.f:sc1_gpc0_rate() < max_lines then
        txn.f:sc1_inc_gpc0()
        txn:set_loglevel(core.notice)
    else
        txn.f:sc1_inc_gpc1()
    end
end

-- Reports how many requests the log has left out.
core.register_task(function()
    local reported = {} -- by host
    while true do
        core.sleep(period)
        for host, counters in pairs(core.frontends["_front"].stktable:dump({{"gpc1", "gt", 0}})) do
            local more = counters.gpc1 - (reported[host] or 0)
            reported[host] = counters.gpc1
            if more > 0 then
                io.stdout:write(("request %s left out %d more slow or failed requests in %d s\n"):format(host, more, period))
                io.stdout:flush()
            end
        end
    end
end)
