package haproxy

// The types of text that the front compresses. HAProxy compares their starts.
const (
	// fileTypes are never streams.
	fileTypes = "text/css text/javascript application/javascript image/svg+xml"
	// pageTypes may be streams, if an answer does not give its length.
	pageTypes = "text/html text/plain text/xml text/csv application/json application/xml application/rss+xml " +
		"application/atom+xml application/manifest+json"
	// dataTypes are those of the pageTypes that clients also write.
	dataTypes = "application/json application/xml text/xml text/plain text/csv"
)

// compressText are the settings of a backend that compresses answers. It leaves out what may be a stream, because
// HAProxy holds back the last bytes of each part until the next one arrives. It follows the rules for
// an answer that does not come. It also leaves out data with a strong ETag, which HAProxy would make weak. A client
// that returned that one in If-Match would get status 412.
//
// Pages for a request from another origin stay plain too. Their size would tell that origin whether it has guessed a
// secret in them (BREACH).
const compressText = `    compression algo gzip
    compression type ` + fileTypes + " " + pageTypes + `
    acl has_length res.hdr(content-length) -m found
    acl has_encoding res.hdr(content-encoding) -m found
    acl is_page res.hdr(content-type) -i -m beg ` + pageTypes + `
    tcp-response content lua.await-answer if { var(txn.tries) -m int 1 }
    tcp-response content lua.keep-plain if !has_length !has_encoding is_page
    http-request set-var(txn.foreign) bool(1) if { req.hdr(sec-fetch-site) -m str cross-site same-site }
    tcp-response content lua.keep-plain if { var(txn.foreign) -m found } !has_encoding is_page
    acl is_data res.hdr(content-type) -i -m beg ` + dataTypes + `
    tcp-response content lua.keep-plain if !has_encoding is_data { res.fhdr(etag) -m beg '"' }
    http-response del-header content-encoding if { var(txn.plain) -m found }
`

func (s Site) compression() string {
	if !s.Compress {
		return ""
	}
	return compressText
}
