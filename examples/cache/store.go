package main

// The copies in the memory of one member.

import (
	"maps"
	"sync"
)

// Maximum number of copies at a member: 640 MiB if all values have the largest size.
const copiesMax = 10_000

type item struct {
	value []byte
	// The owners that were last known to hold the value.
	sentTo string
}

type store struct {
	mu    sync.Mutex
	items map[string]item
}

func (s *store) get(key string) ([]byte, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	held, found := s.items[key]
	return held.value, found
}

// add reports whether the key is new. A full store drops an arbitrary copy for it.
func (s *store) add(key string, value []byte) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, found := s.items[key]; found {
		return false
	}
	if s.items == nil {
		s.items = map[string]item{}
	}
	for other := range s.items {
		if len(s.items) < copiesMax {
			break
		}
		delete(s.items, other)
	}
	s.items[key] = item{value: value}
	return true
}

func (s *store) markSent(key, owners string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if held, found := s.items[key]; found {
		s.items[key] = item{held.value, owners}
	}
}

func (s *store) drop(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.items, key)
}

// all returns the items of this moment, so that a pass holds no lock while it sends.
func (s *store) all() map[string]item {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.items)
}
