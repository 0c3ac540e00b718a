// Command wasm stores the result of a WebAssembly function in a node. Both libraries are Rust.
package main

import (
	"fmt"

	"github.com/bytecodealliance/wasmtime-go/v25"

	clustergossip "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	store := wasmtime.NewStore(wasmtime.NewEngine())
	code := must(wasmtime.Wat2Wasm(`(module (func (export "answer") (result i64) i64.const 42))`))
	module := must(wasmtime.NewModule(store.Engine, code))
	instance := must(wasmtime.NewInstance(store, module, nil))
	answer := must(instance.GetFunc(store, "answer").Call(store)).(int64)

	node := must(clustergossip.Open(clustergossip.Config{"bind": "127.0.0.1:0"}))
	defer node.Close()
	must(node.Set("answer", clustergossip.Int(answer)))
	fmt.Println(must(node.Get("answer"))[node.ID()].Value)
}
