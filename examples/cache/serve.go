package main

// The answers to clients and to other members.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

const (
	// Members without this tag may be in the cluster too, and own no keys.
	role = "role=cache"
	// Maximum size of a value in bytes, so that copiesMax bounds the memory.
	valueMax = 64 << 10
	// Limit of a request to a member or the origin, so that one that hangs stops no client for long.
	requestTimeout = 5 * time.Second
)

// placement gives each key two owners, so that one is left when a member comes, goes or crashes.
var placement = []cg.OwnerOption{cg.Replicas(2), cg.Tagged(role), cg.OverZones()}

var errNoValue = errors.New("there is no such value")

type cache struct {
	node   *cg.Node
	origin string
	client *http.Client
	copies store
	// Whether some copies may not be at their owners.
	unbalanced atomic.Bool
}

func newCache(node *cg.Node, origin string) *cache {
	transport := &http.Transport{MaxIdleConnsPerHost: 16, IdleConnTimeout: time.Minute}
	client := &http.Client{Transport: transport, Timeout: requestTimeout}
	return &cache{node: node, origin: origin, client: client}
}

func (c *cache) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /cache/{key}", c.getValue)
	mux.HandleFunc("GET /copy/{key}", c.getCopy)
	mux.HandleFunc("PUT /copy/{key}", c.putCopy)
	return mux
}

func (c *cache) getValue(w http.ResponseWriter, r *http.Request) {
	key := r.PathValue("key")
	if key == "." || key == ".." {
		http.Error(w, fmt.Sprintf("%q names a folder; choose another key", key), http.StatusBadRequest)
		return
	}
	switch value, err := c.find(r.Context(), key); {
	case errors.Is(err, errNoValue):
		http.NotFound(w, r)
	case err != nil:
		http.Error(w, err.Error(), http.StatusBadGateway)
	default:
		writeValue(w, value)
	}
}

// find returns a value from this member, from an owner, or else from the origin.
func (c *cache) find(ctx context.Context, key string) ([]byte, error) {
	if value, found := c.copies.get(key); found {
		return value, nil
	}
	// There are no owners while all members drain. The origin answers then.
	owners, err := c.node.Owners(key, placement...)
	if err != nil && !errors.Is(err, cg.ErrNotReady) {
		return nil, err
	}
	for _, owner := range owners {
		// An owner that is new lacks the copy, and one that has crashed does not answer.
		if value, err := c.call(ctx, http.MethodGet, copyURL(owner, key), nil); err == nil {
			return value, nil
		}
	}
	value, err := c.call(ctx, http.MethodGet, c.origin+"/"+url.PathEscape(key), nil)
	if err == nil {
		// If only one owner takes the copy, it passes it on later.
		c.send(ctx, owners, key, value)
	}
	return value, err
}

func (c *cache) getCopy(w http.ResponseWriter, r *http.Request) {
	if value, found := c.copies.get(r.PathValue("key")); found {
		writeValue(w, value)
	} else {
		http.NotFound(w, r)
	}
}

func (c *cache) putCopy(w http.ResponseWriter, r *http.Request) {
	key := r.PathValue("key")
	value, err := io.ReadAll(http.MaxBytesReader(w, r.Body, valueMax))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	// Views differ for a moment after a change. The sender keeps its copy, and tries again.
	if owns, _ := c.node.Owns(key, placement...); !owns {
		http.Error(w, "this member does not own the key", http.StatusMisdirectedRequest)
		return
	}
	if c.copies.add(key, value) {
		c.unbalanced.Store(true)
	}
}

// send gives a copy to each owner, and reports whether all have taken it.
func (c *cache) send(ctx context.Context, owners []cg.Member, key string, value []byte) bool {
	all := true
	for _, owner := range owners {
		_, err := c.call(ctx, http.MethodPut, copyURL(owner, key), value)
		all = all && err == nil
	}
	return all
}

// call makes a request, and returns the body of the answer.
func (c *cache) call(ctx context.Context, method, target string, body []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	response, err := c.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	value, err := io.ReadAll(io.LimitReader(response.Body, valueMax+1))
	switch {
	case response.StatusCode == http.StatusNotFound:
		return nil, errNoValue
	case response.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("%s answers %s", target, response.Status)
	case len(value) > valueMax:
		return nil, fmt.Errorf("%s has more than %d bytes", target, valueMax)
	}
	return value, err
}

func copyURL(owner cg.Member, key string) string {
	return "http://" + owner.Tags["http"] + "/copy/" + url.PathEscape(key)
}

func writeValue(w http.ResponseWriter, value []byte) {
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Write(value)
}
