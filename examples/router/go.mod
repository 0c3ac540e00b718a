module router

go 1.27

require (
	github.com/cluster-gossip/cluster-gossip/bindings/go v0.5.0
	github.com/cluster-gossip/cluster-gossip/bindings/go/pb v0.5.0
	google.golang.org/protobuf v1.36.12
)

replace github.com/cluster-gossip/cluster-gossip/bindings/go => ../../bindings/go

replace github.com/cluster-gossip/cluster-gossip/bindings/go/pb => ../../bindings/go/pb
