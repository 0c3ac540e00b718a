//go:build cgo

package clustergossip

// Calls that open, describe and end a node.

import "strings"

// source lays settings over those that a configuration has.
type source func(config configID) error

func (s setting) apply(config configID) error {
	return gossip_config_set(config, s.name, s.value)
}

func readFile(path string) source {
	return func(config configID) error { return gossip_config_read_file(config, path) }
}

// readEnv takes Go's copy of the environment, because os.Setenv may change that of C meanwhile.
func readEnv(variables []string) source {
	return func(config configID) error {
		return gossip_config_read_env(config, strings.Join(variables, "\x00")+"\x00")
	}
}

func openNode(sources []source) (nodeID, error) {
	config, err := gossip_config_new()
	if err != nil {
		return 0, err
	}
	defer gossip_config_free(config)
	for _, apply := range sources {
		if err := apply(config); err != nil {
			return 0, err
		}
	}
	return gossip_open(config)
}

func (n nodeID) self() (Member, error) {
	found, err := gossip_self(n)
	if err != nil {
		return Member{}, err
	}
	return found[0], nil
}

func (n nodeID) state() (NodeState, error) {
	state, err := gossip_state(n)
	return NodeState(state), err
}

// abandon leaves the cluster and closes the node, without waiting.
func (n nodeID) abandon() {
	gossip_leave_nowait(n)
	gossip_close_nowait(n)
}
