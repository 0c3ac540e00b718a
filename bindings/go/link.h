// The compiler reads this first (link.go), so that a missing library is reported with its remedy.
#if !__has_include(<cluster_gossip.h>)
#error "This module is from git, so it lacks the native library of Cluster Gossip. \
Run `make build && sudo make install` in a clone of the same commit, then build again. \
Without root, see Go in docs/install.md."
#endif
