package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/go-kit/log"
	"github.com/grafana/dskit/flagext"
	"github.com/grafana/dskit/kv/codec"
	"github.com/grafana/dskit/kv/memberlist"
	"github.com/grafana/dskit/services"
	"github.com/prometheus/client_golang/prometheus"
)

// register is a value of which the last write wins. dskit leaves merging to its user.
type register struct {
	stamp uint64
	value string
}

func (r *register) Merge(other memberlist.Mergeable, _ bool) (memberlist.Mergeable, error) {
	if newer, _ := other.(*register); newer != nil && newer.stamp > r.stamp {
		*r = *newer
		return r.Clone(), nil
	}
	return nil, nil
}

func (r *register) MergeContent() []string                { return []string{"value"} }
func (r *register) RemoveTombstones(time.Time) (int, int) { return 0, 0 }
func (r *register) Clone() memberlist.Mergeable           { return &register{r.stamp, r.value} }

type registerCodec struct{}

func (registerCodec) CodecID() string { return "r" }

func (registerCodec) Encode(value any) ([]byte, error) {
	r := value.(*register)
	return append(binary.BigEndian.AppendUint64(nil, r.stamp), r.value...), nil
}

func (registerCodec) Decode(data []byte) (any, error) {
	return &register{binary.BigEndian.Uint64(data), string(data[8:])}, nil
}

// noNames resolves nothing, because members are joined by their address.
type noNames struct{}

func (noNames) Resolve(context.Context, []string) error { return nil }
func (noNames) Addresses() []string                     { return nil }

func openDskit(number int, metrics *prometheus.Registry) *memberlist.KV {
	var config memberlist.KVConfig
	flagext.DefaultValues(&config)
	config.NodeName, config.RandomizeNodeName = fmt.Sprint("web-", number), false
	config.TCPTransport.BindAddrs, config.TCPTransport.BindPort = []string{"127.0.0.1"}, 0
	config.Codecs = []codec.Codec{registerCodec{}}
	// These two affect only the end, which is not measured.
	config.LeaveTimeout = time.Millisecond
	config.BroadcastTimeoutForLocalUpdatesOnShutdown = time.Millisecond
	kv := memberlist.NewKV(config, log.NewNopLogger(), noNames{}, metrics)
	must(0, services.StartAndAwaitRunning(context.Background(), kv))
	return kv
}

// metric reads the counter or gauge whose name has this end.
func metric(metrics *prometheus.Registry, end string) float64 {
	for _, family := range must(metrics.Gather()) {
		if strings.HasSuffix(family.GetName(), end) {
			return family.Metric[0].GetCounter().GetValue() + family.Metric[0].GetGauge().GetValue()
		}
	}
	panic("dskit has no metric " + end)
}

func dskitStore() (s store, stop func()) {
	members, metrics := make([]*memberlist.KV, sharers), make([]*prometheus.Registry, sharers)
	for i := range members {
		metrics[i] = prometheus.NewRegistry()
		members[i] = openDskit(i, metrics[i])
	}
	// After the second join each knows all, without a wait for the periodic exchange.
	seed := []string{fmt.Sprint("127.0.0.1:", members[0].GetListeningPort())}
	for range 2 {
		for _, kv := range members[1:] {
			must(kv.JoinMembers(seed))
		}
	}
	for _, m := range metrics {
		until("all members of dskit", 10*time.Millisecond, func() bool {
			return metric(m, "cluster_members_count") == sharers
		})
	}
	s.poll = time.Millisecond
	s.write = func(member int, key, value string) {
		must(0, members[member].CAS(context.Background(), key, registerCodec{},
			func(any) (any, bool, error) {
				return &register{uint64(time.Now().UnixMicro()), value}, true, nil
			}))
	}
	s.has = func(member int, key string) bool {
		return must(members[member].Get(key, registerCodec{})) != nil
	}
	s.sent = func() (sum float64) {
		for _, m := range metrics {
			sum += metric(m, "transport_sent_bytes_total")
		}
		return sum
	}
	return s, func() {
		var all sync.WaitGroup
		for _, kv := range members {
			all.Go(func() { must(0, services.StopAndAwaitTerminated(context.Background(), kv)) })
		}
		all.Wait()
	}
}
