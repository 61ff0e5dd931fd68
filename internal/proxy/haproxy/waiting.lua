-- Lets clients wait while a database or an instance moves. Rendered by devctl.

local max_wait = 30 -- seconds for one client
local crowded = 6000 -- connections of one frontend; the rest of maxconn is for other apps and the health port

-- The holds by the port of their database. Each has a stage, and the Unix time at which it ends.
local holds = {}
local holds_end = 0

local function read_holds(text)
    holds = {}
    holds_end = 0
    for port, stage, time in text:gmatch("(%d+):(%a+):(%d+)") do
        holds[port] = {stage = stage, ends = tonumber(time)}
        holds_end = math.max(holds_end, tonumber(time))
    end
end

-- The agent leaves files for the process that the next reload starts.
local function read_state(name)
    local file = io.open(os.getenv("DEVCTL_STATE") .. "/" .. name)
    if file == nil then
        return ""
    end
    local text = file:read("a")
    file:close()
    return text
end

read_holds(read_state("holds"))

core.register_cli({"set", "holds"}, "set holds PORT:STAGE:TIME,... : replace the holds", function(applet, _, _, text)
    read_holds(text or "")
    applet:set_var("proc.holds_end", holds_end)
    applet:send("Done.\n")
end)

local function is_held(txn, stage, ports)
    for port in ports:gmatch("%d+") do
        local hold = holds[port]
        if hold ~= nil and hold.ends > txn.f:date() and (hold.stage == stage or hold.stage == "all") then
            return true
        end
    end
    return false
end

-- The pauses grow, because the clients of a long wait would take the processor time that the checks need.
local function wait_while(condition)
    local ends = core.now().sec + max_wait
    local pause_ms = 20
    while condition() and core.now().sec < ends do
        core.msleep(pause_ms)
        pause_ms = pause_ms + 1 + pause_ms // 25
    end
    return act.CONTINUE
end

core.register_action("hold", {"http-req", "tcp-req"}, function(txn, stage, ports)
    txn:set_var("proc.holds_end", holds_end) -- after this time, no request pays for this action
    if stage == "visitors" and is_held(txn, stage, ports) and txn.f:fe_conn(txn.f:fe_name()) > crowded then
        txn:done({status = 503, headers = {["connection"] = {"close"}, ["retry-after"] = {"5"}}})
    end
    return wait_while(function() return is_held(txn, stage, ports) end)
end, 2)

-- The last known primaries, by the backend of their checks. Files can only be read this early.
local known = {}

core.register_init(function()
    for name in pairs(core.backends) do
        if name:find("%.checks$") then
            known[name] = read_state(name)
        end
    end
end)

-- In a new process, each member is up until its first check ends. So clients would wait for a dead one.
core.register_task(function()
    for checks, primary in pairs(known) do
        for name, server in pairs(core.backends[checks].servers) do
            if name == primary then
                server:check_force_up()
            else
                server:check_force_down()
            end
        end
    end
    known = nil
end)

local function has_primary(txn, checks)
    return known == nil and txn.f:nbsrv(checks) == 1
end

core.register_action("await-primary", {"tcp-req"}, function(txn, checks)
    return wait_while(function() return txn.f:stopping() == 0 and not has_primary(txn, checks) end)
end, 1)

-- After a reload, this process knows no new instances and runs no checks. So it opens the way to the next one. The
-- runtime API refuses that in a process that stops.
core.register_task(function()
    while core.get_info().Stopping == 0 do
        core.msleep(250)
    end
    for _, backend in pairs(core.backends) do
        local successor = backend.servers["_successor"]
        if successor ~= nil then
            successor:set_ready()
        end
    end
end)
