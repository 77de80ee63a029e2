// Package sharestate is the share coordinator (KIP-932): it stores which records of a partition a share group has consumed.
package sharestate
