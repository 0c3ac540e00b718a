// A client of test_failover.py. client.py describes the input and the output.
package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"time"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
	"github.com/cluster-gossip/cluster-gossip/bindings/go/gossiphttp"
)

func send(node *cg.Node, method, call, key string) ([]byte, error) {
	client := http.Client{Transport: &gossiphttp.Transport{Node: node, Base: base}}
	ctx, body := context.Background(), ""
	if method == "POST" {
		client.Timeout, body = 20*time.Second, call
	}
	if key != "-" {
		ctx = gossiphttp.WithPick(ctx, cg.ByKey(key))
	}
	request, _ := http.NewRequestWithContext(ctx, method, "http://web/", strings.NewReader(body))
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(response.Body)
}

// Unlike the default transport, it ignores proxy variables.
var base = new(http.Transport)

func main() {
	node, err := cg.Join(context.Background(), "shop")
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		go func() {
			if name, err := send(node, words[0], words[1], words[2]); err != nil {
				fmt.Println(words[1], "!", err)
			} else {
				fmt.Println(words[1], string(name))
			}
		}()
	}
}
