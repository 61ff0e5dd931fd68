package servicediff

// serverKey names the Redis server of a service, in its JSON and under x-devctl.
const serverKey = "redis"
