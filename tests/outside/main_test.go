// Package outside checks the library against programs of other people (README.md).
package outside

import (
	"testing"

	"outside/lab"
)

func TestMain(m *testing.M) {
	if role, isCandidate := lab.OwnRole(); isCandidate {
		lab.Stand(role)
	}
	lab.Isolate()
	m.Run()
}
