package api

import "context"

// Run creates topics on demand, until ctx ends. It starts no goroutine; the broker runs it
// in one. Without it nothing is created on demand.
func (d *Dispatcher) Run(ctx context.Context) error {
	d.creations.setRunning(true)
	defer d.creations.setRunning(false)
	for {
		select {
		case <-d.creations.wake:
			for _, n := range d.creations.take() {
				failures := d.h.create(ctx, n)
				d.creations.done(n, failures, d.h.Clock.Now())
			}
		case <-ctx.Done():
			return nil
		}
	}
}
