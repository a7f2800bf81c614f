package budget

// CacheSize returns how many bytes a process with this limit may spend on a cache. They belong to
// the part of the limit that New keeps from requests, so a full cache never makes a request wait.
func CacheSize(limit int64) int64 {
	return max(fixedMemory/4, limit/64)
}
