package group

import (
	"context"
	"sync"
)

// Run does the background work until ctx ends: that of the partitions, and initializing partitions of share groups.
func (c *Coordinator) Run(ctx context.Context) error {
	var others sync.WaitGroup
	defer others.Wait()
	others.Go(func() { c.shares.Run(ctx) })
	return c.shards.Run(ctx)
}
