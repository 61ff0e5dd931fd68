-- Closes the connections of a server that goes down. Rendered by devctl.
--
-- With "on-marked-down shutdown-sessions", HAProxy 3.0 only closes the server's side of a session that is still
-- connecting, and its client waits for ever.

local connect_ms = 1100 -- after "timeout connect", such a session has gone to another server

local function is_unreachable(state)
    return state.check ~= nil and state.check.reason.short:find("^L4") ~= nil
end

local function disconnect_later(server, address)
    core.msleep(connect_ms)
    local is_back = server:get_addr() == address and server:get_stats().status:find("^UP")
    if not is_back then
        server:shut_sess()
    end
end

core.event_sub({"SERVER_STATE"}, function(_, event)
    local server = event.reference
    if event.state.new_state ~= "STOPPED" or server == nil then
        return
    end
    if is_unreachable(event.state) then
        core.register_task(disconnect_later, server, server:get_addr())
    else
        server:shut_sess()
    end
end)
