package scan

// schemes maps the schemes of both engines to those that the client knows.
var schemes = map[string]string{"redis": "redis", "rediss": "rediss", "valkey": "redis", "valkeys": "rediss"}
