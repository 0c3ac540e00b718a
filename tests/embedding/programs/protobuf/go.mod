module github.com/cluster-gossip/cluster-gossip/tests/embedding/programs/protobuf

go 1.27

replace github.com/cluster-gossip/cluster-gossip/bindings/go => ../../../../bindings/go

replace github.com/cluster-gossip/cluster-gossip/bindings/go/pb => ../../../../bindings/go/pb

require (
	github.com/cluster-gossip/cluster-gossip/bindings/go v0.5.0
	github.com/cluster-gossip/cluster-gossip/bindings/go/pb v0.0.0-00010101000000-000000000000
	google.golang.org/protobuf v1.36.12
)
