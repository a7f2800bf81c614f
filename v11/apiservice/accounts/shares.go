package accounts

import "sync"

// Shares divides the places for requests, so that slow clients cannot take them all. Anonymous clients together get at
// most a quarter, and an account three quarters. It is safe for concurrent use.
type Shares struct {
	places int
	byKey  sync.Map
}

// NewShares divides a number of places.
func NewShares(places int) *Shares { return &Shares{places: places} }

// Of returns the semaphore for the requests of an account, or for anonymous ones if key is empty.
func (s *Shares) Of(key string) chan struct{} {
	places := s.places * 3 / 4
	if key == "" {
		places = s.places / 4
	}
	share, _ := s.byKey.LoadOrStore(key, make(chan struct{}, places))
	return share.(chan struct{})
}
