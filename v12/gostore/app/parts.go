package app

import (
	"cmp"
	"context"
	"log/slog"
	"strconv"

	api "gostore/chapter12/apiservice/app"
	data "gostore/chapter12/dataservice/app"
	maintenance "gostore/chapter12/maintenance/app"
	"gostore/common/service"
)

// part is one of the store's programs, as a function.
type part struct {
	name     string // in logs, errors and the path of its metrics
	port     int
	main     func(context.Context, service.System) int
	settings map[string]string // they take the place of the user's
	memory   int64             // bytes; 0 if it has no budget
	level    slog.Level
}

// The API service gets half of the memory, and maintenance a quarter. The rest is for the index, and
// for the data services' lists of shards.

func (s *store) apiService() part {
	return part{
		name:   "api",
		port:   apiPort,
		main:   api.Run,
		memory: s.cfg.memory / 2,
		settings: map[string]string{
			"S3_ADDRESS":     s.cfg.s3Address,
			"LISTEN_ADDRESS": cmp.Or(s.sys.Getenv("LISTEN_ADDRESS"), innerAddress(apiPort)),
			"SPOOL_DIR":      cmp.Or(s.sys.Getenv("SPOOL_DIR"), s.dir.Spool()),
		},
	}
}

func (s *store) maintenance() part {
	return part{
		name:     "maintenance",
		port:     maintenancePort,
		main:     maintenance.Run,
		memory:   s.cfg.memory / 4,
		settings: map[string]string{"LISTEN_ADDRESS": innerAddress(maintenancePort)},
	}
}

func (s *store) dataServices() []part {
	var parts []part
	for i, root := range s.dir.Disks() {
		number := i + 1
		parts = append(parts, part{
			name:  "disk" + strconv.Itoa(number),
			port:  number,
			main:  data.Run,
			level: slog.LevelWarn, // otherwise one request of a client would take seven lines
			settings: map[string]string{
				"LISTEN_ADDRESS": innerAddress(number),
				"STORE_ROOT":     root,
				"DISK_RESERVE":   s.reserve,
			},
		})
	}
	return parts
}

// systemOf returns what a part gets from outside, with some flags.
func (s *store) systemOf(p part, flags ...string) service.System {
	sys := s.sys
	sys.Args = append([]string{p.name}, flags...)
	sys.Network = s.network
	sys.Memory = p.memory
	sys.Log = s.log.handler(p.name, p.level)

	sys.Getenv = func(name string) string {
		if name == "DEBUG_ADDRESS" && s.cfg.debugAddress.IsSet() {
			return innerAddress(p.port + debugOffset)
		}
		return cmp.Or(p.settings[name], s.getenv(name))
	}
	return sys
}

// getenv returns a setting that is the same for all parts, and for the operator's commands.
func (s *store) getenv(name string) string {
	switch name {
	case "RABBITMQ_SERVER":
		return "amqp://guest:guest@" + innerAddress(brokerPort) + "/"
	case "ES_SERVER":
		return "http://" + innerAddress(indexPort)
	case "ACCOUNTS_KEY":
		return s.key
	case "DEBUG_ADDRESS": // it belongs to the process
		return ""
	}
	return s.sys.Getenv(name)
}
