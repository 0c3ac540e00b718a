//go:build cgo

package clustergossip

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"time"
)

// LevelTrace is the slog level of the library's level trace. slog has no name for it.
const LevelTrace = slog.LevelDebug - 4

var levels = map[int32]slog.Level{
	logError: slog.LevelError,
	logWarn:  slog.LevelWarn,
	logInfo:  slog.LevelInfo,
	logDebug: slog.LevelDebug,
	logTrace: LevelTrace,
}

// LogTo sends the node's log lines and warnings to a logger; nil stands for slog.Default(). It
// returns at once. A goroutine then logs until the context is done or the node is closed. The first
// logger also gets the lines since the node was opened. Without LogTo, these lines are not logged.
//
// The setting log_level selects the lines that the library produces; the logger can drop more.
// Records have the attributes "node" (the member id), "name" (the node's name) and "target" (the
// part of the library that writes the line). Warnings also have "status" (the name of a status).
func (n *Node) LogTo(ctx context.Context, logger *slog.Logger) error {
	if logger == nil {
		logger = slog.Default()
	}
	if ctx == nil {
		return nilArgument("context")
	}
	lines, err := n.Subscribe(Filter{Kinds: KindLog | KindWarning})
	if err != nil {
		return err
	}
	node, name := slog.String("node", n.ID()), slog.String("name", n.Name())
	go logAll(ctx, logger, lines, node, name)
	return nil
}

func logAll(ctx context.Context, logger *slog.Logger, lines *Subscription, attrs ...slog.Attr) {
	ended := false
	defer func() {
		// A logger may end this goroutine, as FailNow of a test does. Another one goes on then.
		if !ended {
			go logAll(ctx, logger, lines, attrs...)
		}
	}()
	// Without a channel in between, so that a closing node knows whether its warnings were logged.
	for !ended {
		for line, err := range lines.All(ctx) {
			if err == nil {
				logLine(ctx, logger, line, attrs...)
			} else if errors.Is(err, ErrNoResources) {
				time.Sleep(memoryPause)
			} else {
				ended = true
			}
		}
	}
	lines.Close()
}

func logLine(ctx context.Context, logger *slog.Logger, line Change, attrs ...slog.Attr) {
	defer func() {
		// The program cannot recover a panic of its logger here, in a goroutine of this package.
		if cause := recover(); cause != nil {
			fmt.Fprintf(os.Stderr, "clustergossip: a logger has panicked: %v\n%s", cause,
				debug.Stack())
		}
	}()
	attrs = append(attrs, slog.String("target", line.Key))
	if line.Kind == KindWarning {
		attrs = append(attrs, slog.String("status", Status(line.Code).Name()))
		logger.LogAttrs(ctx, slog.LevelWarn, line.Text, attrs...)
		return
	}
	level, known := levels[line.Code]
	if !known {
		level = slog.LevelInfo
	}
	logger.LogAttrs(ctx, level, line.Text, attrs...)
}
