//go:build cgo

package clustergossip

import (
	"context"
	"fmt"
	"runtime"
	"strings"

	"github.com/cluster-gossip/cluster-gossip/bindings/go/internal/failover"
)

// Instance is one member's endpoint of a service, as it was when it was read.
type Instance struct {
	// URL is the endpoint. Workers that share a port have the same URL.
	URL string
	// Member is the member's ID, which leads to its entries: see [Node.GetFrom].
	Member string
	// Name is the member's display name.
	Name string
	// Zone is the member's zone, or "".
	Zone string
	// Tags are the member's tags, including "zone".
	Tags map[string]string
	// State is "healthy", or while the client fails open "failing", "unresponsive" or
	// "unreachable".
	State string
}

// PickOption is a condition of [Service.Pick]: [ByKey], [WithTag] or [Exclude].
type PickOption struct {
	key           *string
	tags, exclude []string
}

// ByKey picks the same endpoint for the same key, on every node. If an endpoint goes away, only its
// own keys move.
func ByKey(key string) PickOption {
	return PickOption{key: &key}
}

// WithTag requires a tag of the member, such as "zone". All required tags must match.
func WithTag(name, value string) PickOption {
	return PickOption{tags: []string{name + "=" + value}}
}

// Exclude skips these endpoints, for example because a call to them has just failed.
func Exclude(endpoints ...string) PickOption {
	return PickOption{exclude: endpoints}
}

// Service finds the endpoints of a service. Its methods read the node's local state, and never wait
// for the network.
type Service struct {
	node *Node
	name string
}

// Service returns the named service, which need not have an endpoint yet. It costs nothing, so you
// can call it for each request.
func (n *Node) Service(name string) Service {
	return Service{n, name}
}

// Pick returns one of the [Service.Endpoints] that meet the options, round robin unless one is
// [ByKey]. If there is none, it fails with ErrNotFound, or with ErrNotReady while the node is not
// synced.
func (s Service) Pick(options ...PickOption) (string, error) {
	defer runtime.KeepAlive(s.node)
	var key, tags, exclude []byte
	var err error
	for _, option := range options {
		if option.key != nil {
			// Not nil, because an empty key is a key too.
			key = append([]byte{}, *option.key...)
		}
		if tags, err = appendStrings(tags, option.tags); err != nil {
			return "", err
		}
		if exclude, err = appendStrings(exclude, option.exclude); err != nil {
			return "", err
		}
	}
	endpoint, err := gossip_service_pick_with(s.node.id, s.name, key, tags, exclude)
	return string(endpoint), err
}

// appendStrings appends each string with a terminating zero byte.
func appendStrings(list []byte, texts []string) ([]byte, error) {
	for _, text := range texts {
		if strings.Contains(text, "\x00") {
			return nil, newError(ErrInvalidArgument, fmt.Sprintf("%q contains a zero byte", text))
		}
		list = append(append(list, text...), 0)
	}
	return list, nil
}

// Endpoints returns the distinct healthy endpoints. If none is healthy, it fails open: it returns
// the endpoints whose check fails, or else the last known endpoints.
func (s Service) Endpoints() (endpoints []string, err error) {
	defer runtime.KeepAlive(s.node)
	rows, err := gossip_service_endpoints(s.node.id, s.name)
	for _, row := range rows {
		endpoints = append(endpoints, row.texts[0])
	}
	return endpoints, err
}

// Instances returns one record for each member behind the [Service.Endpoints], ordered by URL.
func (s Service) Instances() (instances []Instance, err error) {
	defer runtime.KeepAlive(s.node)
	rows, err := gossip_service_instances(s.node.id, s.name)
	for _, row := range rows {
		texts, tags := row.texts, make(map[string]string, row.number)
		for at := 5; at < len(texts); at += 2 {
			tags[texts[at]] = texts[at+1]
		}
		instances = append(instances, Instance{
			URL: texts[0], Member: texts[1], Name: texts[2], Zone: texts[3], State: texts[4],
			Tags: tags,
		})
	}
	return instances, err
}

// OnChange starts a goroutine that calls handler with the [Service.Instances]: once at the start,
// and then after each change. A slow handler gets only the latest list. The goroutine ends with the
// context or the node. A panic is printed to standard error, and the calls continue.
func (s Service) OnChange(ctx context.Context, handler func([]Instance)) error {
	if ctx == nil || handler == nil {
		return nilArgument("context or handler")
	}
	changes, err := s.node.subscribe(func(queue queueID) error {
		_, err := gossip_service_queue(s.node.id, s.name, queue, 0)
		return err
	})
	if err != nil {
		return err
	}
	call := func() {
		defer recoverAsError("a service handler", new(error))
		if instances, err := s.Instances(); err == nil {
			handler(instances)
		}
	}
	go func() {
		defer changes.Close()
		for _, err := range changes.All(ctx) {
			if err == nil {
				call()
			}
		}
	}()
	return nil
}

func init() {
	failover.IsLost = func(service any, endpoint string) bool {
		s := service.(Service)
		defer runtime.KeepAlive(s.node)
		lost, err := gossip_service_lost(s.node.id, s.name, endpoint)
		return err == nil && lost != 0
	}
}
