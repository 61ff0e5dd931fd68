package servers

import "slices"

// maxLost is how many lost servers a stack remembers. It can lose fewer at once.
const maxLost = 16

// withLost returns the lost servers with another one, and without the oldest if they are too many.
func withLost(lost []Server, s Server) []Server {
	lost = append(slices.DeleteFunc(slices.Clone(lost), s.is), s)
	return lost[max(0, len(lost)-maxLost):]
}
