//go:build cgo

package gossiphttp

import (
	"errors"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
)

// body lends a request's body to one attempt after another. net/http closes the body even if it
// cannot connect, which would rule out a retry of a streamed upload.
type body struct {
	request *http.Request
	isRead  atomic.Bool
	// users counts RoundTrip and the open loans. The last of them closes the body.
	users atomic.Int32
}

func newBody(request *http.Request) *body {
	b := &body{request: request}
	b.users.Store(1)
	return b
}

func (b *body) open() (io.ReadCloser, error) {
	switch original := b.request.Body; {
	case original == nil || original == http.NoBody:
		return original, nil
	case b.request.GetBody != nil:
		return b.request.GetBody()
	case b.isRead.Load():
		return nil, errors.New("cannot retry on another instance, because the request's body " +
			"was already read; set Request.GetBody")
	}
	b.users.Add(1)
	return &loan{body: b}, nil
}

func (b *body) release() {
	if b.users.Add(-1) == 0 && b.request.Body != nil {
		b.request.Body.Close()
	}
}

type loan struct {
	body *body
	once sync.Once
}

func (l *loan) Read(buffer []byte) (int, error) {
	l.body.isRead.Store(true)
	return l.body.request.Body.Read(buffer)
}

func (l *loan) Close() error {
	l.once.Do(l.body.release)
	return nil
}
