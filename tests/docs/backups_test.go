package docs

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/cluster"
	"gostore/tools/console"
)

// TestManualOfBackups types the commands of docs/backups.md for "gostore server", on a machine with
// systemd. If it fails, a newcomer gets no first backup, cannot protect it, or does not get it back.
// TestDrill and TestPatientThief type them for a store of several programs.
func TestManualOfBackups(t *testing.T) {
	ci.Only(t)
	skipOnDocker(t)
	watch(t, "deploy", "v12", "common")
	n := newNewcomer(t)

	t.Log("the first backup, to a server that was started by hand")
	n.sh(t, `gostore server store >log 2>&1 &
		until grep -qs 'go-store is ready' log; do sleep 0.2; done`)
	n.backUpFirst(t)
	n.sh(t, "kill $!; wait $!; rm -r restored")

	t.Log("and to that of the package")
	n.sh(t, "systemctl enable -q --now gostore-server")
	n.awaitUnit(t)
	n.useUnit(t)
	n.backUpFirst(t)

	t.Log("the lock, the timer, the check and the copy")
	n.lockBucket(t)
	n.useTimer(t)
	n.follow(t, checking, 0, 1)
	n.follow(t, noting, 0)
	n.sh(t, "mount -t tmpfs none /mnt && mkdir /mnt/copy && mount -t tmpfs none /mnt/copy")
	n.follow(t, copying, 0, 1)

	t.Log("all objects are deleted")
	n.deleteAndRewind(t)

	t.Log("the store is lost")
	n.restoreCopy(t)

	t.Log("the store has grown to three machines")
	n.requireTimerFollows(t)
}

// newcomer follows docs/backups.md on one machine. The directory "original" has what each restore
// must return.
type newcomer struct {
	*machine
	own *strings.Replacer // changes a command as the page says
}

func newNewcomer(t *testing.T) *newcomer {
	clients := ci.S3Clients(t)
	m := boot(t)
	m.build(t, repository)

	n := &newcomer{machine: m, own: strings.NewReplacer()}
	n.sh(t, "PATH=$PATH:"+cluster.Quote(clients))
	n.sh(t, "export HOME=$PWD AWS_EC2_METADATA_DISABLED=true RESTIC_PASSWORD=password")
	n.sh(t, "dpkg -i gostore.deb >/dev/null")

	// The AWS CLI copies a pack of this size in parts.
	n.sh(t, "mkdir original; head -c 20M /dev/urandom >original/film; echo hello >original/letter")
	n.sh(t, "cp -r original Documents")
	return n
}

// useUnit makes the later commands use the names in the page's table.
func (n *newcomer) useUnit(t *testing.T) {
	pairs := []string{"gostore admin store ", "gostore admin /var/lib/gostore-server "}
	for _, section := range page(t, backups).Sections {
		if section.Heading != inShell {
			continue
		}
		for _, row := range section.Tables[0].Rows[1:] {
			pairs = append(pairs, row[0][0], row[1][0])
		}
	}
	n.own = strings.NewReplacer(pairs...)
}

func (n *newcomer) awaitUnit(t *testing.T) {
	t.Helper()
	n.sh(t, "DIR=/var/lib/gostore-server")
	n.awaitServer(t)
}

func (n *newcomer) backUpFirst(t *testing.T) {
	delete(n.names, "secret of restic")
	delete(n.names, "snapshot")

	n.follow(t, beginning, 0, 2)
	n.sh(t, "diff -r original restored/Documents")
}

// lockBucket protects the first backup. Its copies must take next to no space.
func (n *newcomer) lockBucket(t *testing.T) {
	n.follow(t, inShell, 0, 2, 3)
	n.sh(t, "used() { du -sm $DIR/disks | cut -f 1; }; before=$(used)")
	n.follow(t, settingUp, 0, 1, 2, 3)
	n.sh(t, `[ $(used) -le $((before + 2)) ] || echo "the disks have grown from $before to $(used) MiB"`)
	n.requireDays(t, "30")

	n.sh(t, `gostore-admin lock extend backup --compliance-days 33 2>&1 | grep -q 'at most 32 days' ||
		echo the command ignores the limit`)
}

// requireDays checks for how long the repository's first file is locked.
func (n *newcomer) requireDays(t *testing.T, days string) {
	t.Helper()
	n.sh(t, `until=$(api get-object-retention --key config | jq -r .Retention.RetainUntilDate)
		[ $((($(date -d $until +%s) - $(date +%s) + 3600) / 86400)) = `+days+` ] || echo locked until $until`)
}

// useTimer starts the timer. Its service must read both settings from server.env.
func (n *newcomer) useTimer(t *testing.T) {
	n.follow(t, extending, 0)
	n.requireDays(t, "31")
	n.sh(t, "systemctl is-active --quiet gostore-extend@backup.timer || echo the timer is not active")

	n.sh(t, "echo EXTEND_DAYS=33 >>/etc/gostore/server.env")
	n.requireTimerFails(t, "at most 32 days")

	n.sh(t, "echo EXTEND_DAYS=32 >>/etc/gostore/server.env; systemctl start gostore-extend@backup")
	n.requireDays(t, "32")
}

func (n *newcomer) requireTimerFails(t *testing.T, message string) {
	t.Helper()
	n.sh(t, `systemctl start gostore-extend@backup 2>/dev/null && echo the service has succeeded
		journalctl --sync; journalctl -o cat -u gostore-extend@backup >extend.log
		grep -qF `+cluster.Quote(message)+` extend.log || cat extend.log
		systemctl reset-failed gostore-extend@backup`)
}

// deleteAndRewind deletes every object with the key of the backup program, and takes the way back.
func (n *newcomer) deleteAndRewind(t *testing.T) {
	awaitQuietSecond(t)
	n.follow(t, checking, 1)
	awaitQuietSecond(t)

	n.sh(t, `keys=$(api list-objects-v2 | jq '{Objects: [.Contents[] | {Key}]}')
		AWS_ACCESS_KEY_ID=restic AWS_SECRET_ACCESS_KEY='<secret of restic>' api delete-objects --delete "$keys" >deleted
		rclone lsf store:backup
		intact 2>/dev/null && echo the check has passed`)

	n.follow(t, failing, 0)
	n.follow(t, goingBack, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9)
	n.sh(t, "diff -r original rescued/Documents && rm -r rescued")

	n.follow(t, noting, 1)
	n.follow(t, checking, 1)
}

// restoreCopy begins with an empty store, and must end with a locked backup.
func (n *newcomer) restoreCopy(t *testing.T) {
	n.sh(t, `systemctl stop gostore-server; find $DIR -mindepth 1 -delete; rm -r /etc/gostore/server.env .cache
		systemctl start gostore-server`)
	n.awaitUnit(t)

	delete(n.names, "secret")
	n.names["good copy"] = "now"
	n.follow(t, inShell, 0, 2, 3)
	n.follow(t, refilling, 0)
	n.follow(t, settingUp, 0, 1, 2, 3)
	n.requireDays(t, "30")

	n.follow(t, goingBack, 7)
	n.sh(t, "diff -r original rescued/Documents")
}

// requireTimerFollows disables the server. The timer must then run gostore-admin, with the days in
// store.env. Only that command speaks of all machines.
func (n *newcomer) requireTimerFollows(t *testing.T) {
	n.sh(t, `systemctl disable -q --now gostore-server
		printf '%s\n' MAX_COMPLIANCE_DAYS=40 EXTEND_DAYS=41 >/etc/gostore/store.env`)
	n.requireTimerFails(t, "at most 40 days ahead: choose less, or raise MAX_COMPLIANCE_DAYS on all machines")
}

// follow types some blocks of a section.
func (n *newcomer) follow(t *testing.T, heading string, blocks ...int) {
	t.Helper()
	for _, block := range blocks {
		for _, step := range sessionOf(t, backups, heading)[block] {
			n.enter(t, step)
		}
	}
}

func (n *newcomer) enter(t *testing.T, step console.Step) {
	t.Helper()
	ctx, cancel := context.WithTimeoutCause(t.Context(), commandTimeout, errSlow)
	defer cancel()

	command, err := n.names.Fill(n.own.Replace(step.Command))
	require.NoError(t, err)
	printed, err := n.terminal.Run(ctx, command, func(string) {})
	require.NoError(t, err, "$ %s\n%s", command, printed)

	// The page shows the output of three machines, and of a bucket that still has some objects.
	asOnPage := strings.NewReplacer(
		"gostore admin /var/lib/gostore-server ", "gostore-admin ",
		" part=api ", " ",
		" --allow-empty", "",
	)
	requireAsOnPage(t, step, asOnPage.Replace(printed), n.terminal.Succeeded(), n.names)

	if strings.HasPrefix(command, "systemctl restart ") {
		n.awaitUnit(t)
	}
	if strings.Contains(command, " account set ") {
		awaitQuietSecond(t) // a secret works within a second, and a person needs longer to copy it
	}
}
