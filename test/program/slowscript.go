package program

// SlowScript keeps a Redis busy for ARGV[1] seconds. It then increments KEYS[1], and returns the new value.
const SlowScript = `local start = redis.call('TIME')
repeat
	local now = redis.call('TIME')
until now[1] - start[1] + (now[2] - start[2]) / 1e6 > tonumber(ARGV[1])
return redis.call('INCR', KEYS[1])`
