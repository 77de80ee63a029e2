//go:build !linux

package memnet

func hungUp(uintptr) bool { return false }
