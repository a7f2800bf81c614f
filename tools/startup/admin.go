package main

import (
	"errors"
	"os"
	"path/filepath"

	"gostore/tools/cluster"
	"gostore/tools/locale"
	"gostore/tools/stack"
)

// Scripts in the directory of a store. They contain its addresses, so they work in any terminal.
const (
	adminScript  = "gostore-admin"
	deleteScript = "delete-metadata"
)

// writeScripts writes the scripts, and returns a note on how to use them.
func writeScripts(o options, c *cluster.Cluster, servers stack.Servers) (note string, err error) {
	if !cluster.HasAdmin(o.chapter) {
		return "", nil
	}
	if err := removeScripts(o); err != nil {
		return "", err
	}

	if err := writeScript(filepath.Join(o.dir, adminScript), c.AdminCommand()+` "$@"`); err != nil {
		return "", err
	}

	canDelete := stack.Stoppable(servers) // otherwise the pattern might match the indices of others
	if canDelete {
		command := c.DeleteMetadataCommand() + " | grep ." // without empty lines
		if err := writeScript(filepath.Join(o.dir, deleteScript), command); err != nil {
			return "", err
		}
	}
	return scriptsNote(o, c, canDelete), nil
}

// scriptsNote tells the reader how to use the scripts.
func scriptsNote(o options, c *cluster.Cluster, canDelete bool) string {
	admin := cluster.Quote(filepath.Join(o.dir, adminScript))
	deleteMetadata := cluster.Quote(filepath.Join(o.dir, deleteScript))

	switch {
	case c.StartedLost():
		return locale.Say(
			"The metadata is lost or outdated, so requests return 503. Recover it from the disks:\n  %s recover",
			"元数据已丢失或过时，请求会返回 503。从磁盘恢复它：\n  %s recover", admin)
	case c.Upgraded():
		return locale.Say(
			"The store has been upgraded. Earlier releases cannot use it any more. Ask how it is:\n  %s status",
			"存储已经升级，更早的版本不能再使用它。查看存储的状态：\n  %s status", admin)
	case canDelete:
		return locale.Say(
			"Ask how the store is, delete its metadata, and get it back:\n  %[1]s status\n  %s\n  %[1]s recover",
			"查看存储的状态，删除元数据，再把它恢复：\n  %[1]s status\n  %s\n  %[1]s recover",
			admin, deleteMetadata)
	default:
		return locale.Say("Ask how the store is:\n  %s status", "查看存储的状态：\n  %s status", admin)
	}
}

// writeScript writes a script that only its owner can read, because it may contain passwords.
func writeScript(path, command string) error {
	return os.WriteFile(path, []byte("#!/bin/sh\n"+command+"\n"), 0o700)
}

// removeScripts removes the scripts. Once the store has stopped,
// their ports may belong to another one.
func removeScripts(o options) error {
	if !cluster.HasAdmin(o.chapter) {
		return nil
	}

	for _, name := range []string{adminScript, deleteScript} {
		err := os.Remove(filepath.Join(o.dir, name))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}
