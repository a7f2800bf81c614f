package accounts

import "sync"

// Shares divides the permits (each lets one request run), so that slow clients cannot take them
// all. Anonymous clients together get at most a quarter, and an account three quarters. It is safe
// for concurrent use.
type Shares struct {
	permits    int
	semaphores sync.Map // a chan struct{} for each access key
}

// NewShares divides a number of permits.
func NewShares(permits int) *Shares { return &Shares{permits: permits} }

// Of returns the semaphore for the requests of an account, or for anonymous ones if key is empty.
func (s *Shares) Of(key string) chan struct{} {
	permits := s.permits * 3 / 4
	if key == "" {
		permits = s.permits / 4
	}

	// The first call for a key stores the new channel, and later calls get that same channel.
	semaphore, _ := s.semaphores.LoadOrStore(key, make(chan struct{}, permits))
	return semaphore.(chan struct{})
}
