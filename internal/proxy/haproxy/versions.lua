-- Chooses the version of a site during its release. Rendered by devctl.

-- txn.release is the site's entry in the map of releases.
local function release_of(txn)
    local needed, new, old = txn:get_var("txn.release"):match(":(%d+):(%d+):(%d+)")
    return {needed = tonumber(needed), new = tonumber(new), old = tonumber(old)}
end

-- Unlike nbsrv, this never counts backup servers.
local function count_ready(txn, version)
    return core.backends[txn:get_var("txn.site") .. ".version." .. version]:get_srv_act()
end

-- Returns which version serves pages: "old", "new" or "both".
core.register_fetches("serving", function(txn)
    local ready = count_ready(txn, "new")
    if ready == 0 then
        return "old"
    end
    if ready >= release_of(txn).needed or count_ready(txn, "old") == 0 then
        return "new"
    end
    return "both"
end)

local turns = {} -- by site

-- Returns "old" and "new" in turns, as often as their shares say.
core.register_fetches("next_version", function(txn)
    local site, release = txn:get_var("txn.site"), release_of(txn)
    turns[site] = ((turns[site] or 0) + release.new) % (release.new + release.old)
    return turns[site] < release.new and "new" or "old"
end)
