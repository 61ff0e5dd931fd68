package images

import (
	"crypto/sha256"
	"hash/maphash"
	"sync"
)

// knownSums has the SHA-256 of the contents that this process has hashed, by a much faster hash with a random seed.
// Each change of a Set names its images again, and their programs have 80 MB.
var (
	knownSums sync.Map
	sumSeed   = maphash.MakeSeed()
)

// SHA256 returns the digest of the file's content.
func (f File) SHA256() [sha256.Size]byte {
	key := maphash.Bytes(sumSeed, f.Data)
	if known, found := knownSums.Load(key); found {
		return known.([sha256.Size]byte)
	}
	sum := sha256.Sum256(f.Data)
	knownSums.Store(key, sum)
	return sum
}
