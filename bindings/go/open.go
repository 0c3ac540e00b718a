//go:build cgo

package clustergossip

import (
	"context"
	"os"
	"runtime"
)

// Open opens a node with the settings of a [Config] or [Options]. It binds the sockets and starts
// to join the cluster, without waiting for a peer. Use [Node.WaitSynced] or [Node.WaitForMembers]
// to wait. Prefer [Join], which also waits, reads the environment and forwards the log.
//
// It fails with ErrUnknownSetting or ErrBadSetting (the message names the problem), ErrBind,
// ErrAdvertise or ErrNoResources.
func Open(config Configuration) (*Node, error) {
	return openWith([]Configuration{config}, nil)
}

// OpenFile opens a node like [Open], with the settings of a file. Each line is "name=value". The
// overrides take precedence over the file, and later ones over earlier ones:
//
//	node, err := clustergossip.OpenFile("gossip.conf", clustergossip.Options{Name: "till-7"})
//
// An error names the file and the line. If there is no such file, it matches fs.ErrNotExist.
func OpenFile(path string, overrides ...Configuration) (*Node, error) {
	return openWith(overrides, nil, readFile(path))
}

// OpenEnv opens a node like [OpenFile], with the settings of environment variables, such as
// CLUSTER_GOSSIP_SEEDS for the setting seeds. An error names the variable. A variable with this
// prefix that is not a setting causes ErrUnknownSetting. Prefer [Join].
func OpenEnv(overrides ...Configuration) (*Node, error) {
	return openWith(overrides, readEnv(os.Environ()))
}

// OpenFileAndEnv combines [OpenFile] and [OpenEnv]. Variables take precedence over the file, and
// the overrides over both.
func OpenFileAndEnv(path string, overrides ...Configuration) (*Node, error) {
	return openWith(overrides, readEnv(os.Environ()), readFile(path))
}

// Load is a [Configuration] that reads a TOML, YAML, JSON or .env file:
//
//	node, err := clustergossip.OpenEnv(clustergossip.Load{Path: "app.yaml", Section: "gossip"})
//
// It overrides the file of [OpenFile]. Environment variables and explicit settings override it.
type Load struct {
	Path string
	// Section is a dotted path such as "tool.gossip"; empty for the top level.
	Section string
	// Format is "toml", "yaml", "json" or "dotenv". If it is empty, the file name decides.
	Format string
	// Overrides are explicit settings, for use with [Open]. It may be nil.
	Overrides Configuration
}

func (l Load) settings() ([]setting, error) {
	if l.Overrides == nil {
		return nil, nil
	}
	return l.Overrides.settings()
}

// loader is implemented by Load and *Load.
type loader interface {
	load(config configID) error
}

func (l Load) load(config configID) error {
	err := gossip_config_load(config, l.Path, l.Section, l.Format)
	if next, is := l.Overrides.(loader); is && err == nil {
		return next.load(config)
	}
	return err
}

// openWith opens a node with the settings of the sources, of each Load, of env unless it is nil,
// and then those of the program.
func openWith(configs []Configuration, env source, sources ...source) (*Node, error) {
	if libraryError != nil {
		return nil, libraryError
	}
	for _, config := range configs {
		if file, is := config.(loader); is {
			sources = append(sources, file.load)
		}
	}
	if env != nil {
		sources = append(sources, env)
	}
	for _, config := range configs {
		if config == nil {
			continue
		}
		settings, err := config.settings()
		if err != nil {
			return nil, err
		}
		for _, each := range settings {
			sources = append(sources, each.apply)
		}
	}
	id, err := openNode(sources)
	if err != nil {
		return nil, err
	}
	return adopt(id)
}

// OpenText opens a node like [Open], with settings from a text. It has the form of a file for
// [OpenFile], without variables. If a setting is wrong, the message begins with the number of its
// line.
func OpenText(settings string) (*Node, error) {
	if libraryError != nil {
		return nil, libraryError
	}
	id, err := gossip_open_text(settings)
	if err != nil {
		return nil, err
	}
	return adopt(id)
}

func adopt(id nodeID) (*Node, error) {
	n := &Node{id: id, loops: &loops{}, queues: &requestQueues{}}
	self, err := n.id.self()
	if err != nil {
		_ = gossip_close(id)
		return nil, err
	}
	n.member = self.ID
	n.serving, n.stopServing = context.WithCancel(context.Background())
	n.cleanup = runtime.AddCleanup(n, nodeID.abandon, n.id)
	runtime.AddCleanup(n, (*requestQueues).close, n.queues)
	return n, nil
}
