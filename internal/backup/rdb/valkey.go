package rdb

// valkeyVersion is the version of the format that Valkey 8 writes. It adds two types. A Reader converts them to those
// of Redis 7.0, so both engines accept each payload.
const valkeyVersion = 11

// valkeyMagic starts the files of Valkey 9 and later.
const valkeyMagic = "VALKEY"

const (
	typeSetPacked    = 20
	typeStreamActive = 21 // its consumers also have the time of their last successful read
)

// unpackSet reads a packed set, and keeps it as a plain one.
func (d *Reader) unpackSet() {
	if d.skim {
		d.strings(1)
		return
	}
	members, ok := unpack(d.text())
	if !ok {
		d.fail(errDamaged)
	}
	d.kept = appendLength(append(d.kept[:0], typeSet), len(members))
	for _, member := range members {
		d.kept = appendString(d.kept, member)
	}
}

// FromValkey reports whether only Valkey can load the file itself.
func (d *Reader) FromValkey() bool { return d.version == valkeyVersion }
