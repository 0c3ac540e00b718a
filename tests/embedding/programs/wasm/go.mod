module github.com/cluster-gossip/cluster-gossip/tests/embedding/programs/wasm

go 1.27

replace github.com/cluster-gossip/cluster-gossip/bindings/go => ../../../../bindings/go

require (
	github.com/bytecodealliance/wasmtime-go/v25 v25.0.0
	github.com/cluster-gossip/cluster-gossip/bindings/go v0.0.0-00010101000000-000000000000
)
