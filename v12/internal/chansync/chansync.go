// Package chansync has locks that may be held across a request. They work like those of package
// sync, but wait on a channel.
//
// The difference matters in testing/synctest, whose clock stands still while a goroutine waits for
// a sync.Mutex or a sync.Once. If their holder waits for a response or a timeout, it waits forever.
package chansync

import "sync"

// Mutex is like sync.Mutex. The zero value is unlocked.
type Mutex struct {
	setUp sync.Once
	held  chan struct{} // has an element while the mutex is locked
}

// Lock waits until m is free, and locks it.
func (m *Mutex) Lock() {
	m.channel() <- struct{}{}
}

// TryLock locks m if it is free, and reports whether it has done so.
func (m *Mutex) TryLock() bool {
	select {
	case m.channel() <- struct{}{}:
		return true
	default:
		return false
	}
}

// Unlock unlocks m, which must be locked.
func (m *Mutex) Unlock() {
	<-m.channel()
}

func (m *Mutex) channel() chan struct{} {
	m.setUp.Do(func() { m.held = make(chan struct{}, 1) })
	return m.held
}

// OnceValue is like sync.OnceValue: the first call of the result runs f, and all calls return its
// value.
func OnceValue[T any](f func() T) func() T {
	var mu Mutex
	once := sync.OnceValue(f)

	return func() T {
		mu.Lock() // so that no caller waits inside once
		defer mu.Unlock()
		return once()
	}
}

// OnceValues is like OnceValue, for two values.
func OnceValues[T1, T2 any](f func() (T1, T2)) func() (T1, T2) {
	var mu Mutex
	once := sync.OnceValues(f)

	return func() (T1, T2) {
		mu.Lock()
		defer mu.Unlock()
		return once()
	}
}
