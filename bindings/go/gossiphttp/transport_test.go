package gossiphttp_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
	"github.com/cluster-gossip/cluster-gossip/bindings/go/gossiphttp"
	"github.com/cluster-gossip/cluster-gossip/bindings/go/gossiptest"
)

// fleet is a service whose instances are tried in a known order.
type fleet struct {
	*gossiptest.Cluster
	t      *testing.T
	base   *http.Transport
	client *http.Client
	// ctx has a key that prefers the first endpoint.
	ctx context.Context
}

func start(t *testing.T, endpoints ...string) *fleet {
	f := &fleet{Cluster: gossiptest.Start(t, len(endpoints)+1, nil), t: t, base: &http.Transport{}}
	node := f.Nodes()[len(endpoints)]
	f.client = &http.Client{
		Transport: &gossiphttp.Transport{Node: node, Base: f.base}, Timeout: time.Minute,
	}
	t.Cleanup(f.client.CloseIdleConnections)
	for i, endpoint := range endpoints {
		if _, err := f.Nodes()[i].RegisterService("web", endpoint, cg.NoProbe()); err != nil {
			t.Fatal(err)
		}
	}
	f.WaitUntil("all are published", func() bool {
		all, _ := node.Service("web").Endpoints()
		return len(all) == len(endpoints)
	})
	for n := 0; f.ctx == nil; n++ {
		key := cg.ByKey(fmt.Sprint(n))
		if picked, _ := node.Service("web").Pick(key); picked == endpoints[0] {
			f.ctx = gossiphttp.WithPick(t.Context(), key)
		}
	}
	return f
}

func (f *fleet) call(method, url string, body io.Reader) (string, error) {
	request, _ := http.NewRequestWithContext(f.ctx, method, url, body)
	response, err := f.client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return string(text), err
}

func (f *fleet) expect(method, url string, body io.Reader, expected string) {
	f.t.Helper()
	if text, err := f.call(method, url, body); text != expected {
		f.t.Errorf("%s %s: got %q and %v, expected %q", method, url, text, err, expected)
	}
}

type server struct {
	*httptest.Server
	calls atomic.Int32
}

func serve(t *testing.T, handler http.HandlerFunc) *server {
	s := new(server)
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.calls.Add(1)
		handler(w, r)
	}))
	t.Cleanup(s.Close)
	return s
}

func echo(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	fmt.Fprintf(w, "%s %s %s", r.Method, r.RequestURI, body)
}

// hangUp closes the connection after the given bytes.
func hangUp(reply string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		conn, _, _ := http.NewResponseController(w).Hijack()
		io.WriteString(conn, reply)
		conn.Close()
	}
}

// refusing returns an endpoint whose port is taken by an outgoing connection, so nothing listens.
func refusing(t *testing.T) string {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}}
	conn, err := dialer.Dial("tcp", serve(t, echo).Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return "http://" + conn.LocalAddr().String()
}

// stream is a body that can be read only once.
func stream(text string) io.Reader {
	reader, writer := io.Pipe()
	go func() {
		io.WriteString(writer, text)
		writer.Close()
	}()
	return reader
}

func TestURLIsJoinedWithTheEndpointAndOrdinaryURLsPassThrough(t *testing.T) {
	web := serve(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Host, r.RequestURI)
	})
	f, host := start(t, web.URL+"/v1/"), web.Listener.Addr().String()
	f.expect("GET", "http://web/a%2Fb?c=%26", nil, host+"/v1/a%2Fb?c=%26")
	f.expect("GET", web.URL+"/direct", nil, host+"/direct")
	if _, err := f.call("GET", "http://missing/", nil); !errors.Is(err, cg.ErrNotFound) {
		t.Error(err)
	}
}

func TestEveryRequestMovesOnFromARefusedConnection(t *testing.T) {
	f := start(t, refusing(t), serve(t, echo).URL)
	f.expect("POST", "http://web/", strings.NewReader("fixed"), "POST / fixed")
	f.expect("POST", "http://web/", stream("streamed"), "POST / streamed")
}

func TestErrorOfAnUnsentRequestMatchesErrNotFound(t *testing.T) {
	_, err := start(t, refusing(t), refusing(t)).call("POST", "http://web/", nil)
	if !errors.Is(err, cg.ErrNotFound) || !errors.As(err, new(*net.OpError)) {
		t.Error(err)
	}
}

func TestConnectTimeIsBounded(t *testing.T) {
	t.Parallel()
	silent, web := serve(t, echo), serve(t, echo)
	f := start(t, silent.URL, web.URL)
	f.base.DialContext = (&net.Dialer{
		ControlContext: func(_ context.Context, _, address string, _ syscall.RawConn) error {
			if address == silent.Listener.Addr().String() {
				<-t.Context().Done()
				return errors.New("the test has ended")
			}
			return nil
		},
	}).DialContext
	f.expect("POST", "http://web/", nil, "POST / ")
}

func TestOnlyIdempotentRequestsAreSentAgain(t *testing.T) {
	crashing, web := serve(t, hangUp("")), serve(t, echo)
	f := start(t, crashing.URL, web.URL)
	f.expect("PUT", "http://web/", strings.NewReader("fixed"), "PUT / fixed")
	f.expect("PUT", "http://web/", stream("streamed"), "")
	_, err := f.call("POST", "http://web/", strings.NewReader("fixed"))
	if err == nil || errors.Is(err, cg.ErrNotFound) || web.calls.Load() != 1 {
		t.Error(err, web.calls.Load())
	}
}

func TestRequestIsSentAtMostThreeTimes(t *testing.T) {
	for _, size := range []int{1, 4} {
		var endpoints []string
		var calls atomic.Int32
		for range size {
			endpoints = append(endpoints, serve(t, func(w http.ResponseWriter, r *http.Request) {
				calls.Add(1)
				hangUp("")(w, r)
			}).URL)
		}
		start(t, endpoints...).expect("GET", "http://web/", nil, "")
		if calls.Load() != 3 {
			t.Errorf("%d instances got %d calls", size, calls.Load())
		}
	}
}

func TestRequestIsNotRetriedAfterAReplyOrARedirect(t *testing.T) {
	redirect := http.RedirectHandler(refusing(t)+"/moved", http.StatusSeeOther).ServeHTTP
	for _, handler := range []http.HandlerFunc{hangUp("HTTP/1.1 2"), redirect} {
		web := serve(t, echo)
		start(t, serve(t, handler).URL, web.URL).expect("GET", "http://web/", nil, "")
		if web.calls.Load() != 0 {
			t.Error("the request was retried")
		}
	}
}

func TestHTTPSRequestSkipsPlaintextEndpoints(t *testing.T) {
	plain, secure := serve(t, echo), httptest.NewTLSServer(http.HandlerFunc(echo))
	defer secure.Close()
	f := start(t, plain.URL, secure.URL)
	f.base.TLSClientConfig = secure.Client().Transport.(*http.Transport).TLSClientConfig
	f.expect("GET", "https://web/", nil, "GET / ")
	_, err := start(t, plain.URL).call("GET", "https://web/", nil)
	if !strings.Contains(fmt.Sprint(err), "cannot serve an https") || plain.calls.Load() != 0 {
		t.Error(err, plain.calls.Load())
	}
}

func TestOnlyIdempotentRequestsMoveWhenTheirMemberIsDeclaredDead(t *testing.T) {
	t.Parallel()
	release, done := make(chan struct{}), make(chan string)
	slow := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		select {
		case <-release:
			io.WriteString(w, "slow")
		case <-t.Context().Done():
		}
	})
	f := start(t, slow.URL, serve(t, echo).URL)
	for _, method := range []string{"GET", "POST"} {
		go func() {
			text, err := f.call(method, "http://web/", nil)
			done <- fmt.Sprint(text, err)
		}()
	}
	f.WaitUntil("both have arrived", func() bool { return slow.calls.Load() == 2 })
	f.Partition(f.Nodes()[:1])
	first := <-done
	close(release)
	if both := []string{first, <-done}; !slices.Equal(both, []string{"GET / <nil>", "slow<nil>"}) {
		t.Error(both)
	}
}
