package hours

import (
	"math/rand/v2"
	"slices"
	"time"
)

// round is a fault, and perhaps a second one while it lasts. It begins and ends with a calm store.
type round struct {
	first  fault
	second fault         // or nil
	length time.Duration // at least; the store is idle for the rest
	seed   uint64        // chooses the targets, the durations and what the clients do
}

// planShort returns the rounds of a short run. Its store is idle while it waits for the collector.
func planShort(random *rand.Rand) []round {
	return planCycle(random, nil)
}

// planLong returns the rounds of a long run. It has several cycles, and faults during their waits too.
func planLong(random *rand.Rand) []round {
	const cycles = 3
	meanwhile := slices.Concat(briefFaults(), briefFaults(), handovers(), handovers())

	rounds := planCycle(random, meanwhile)
	for range cycles - 1 {
		rounds = append(rounds, round{first: replaceLostDisk, seed: random.Uint64()})
		rounds = append(rounds, planCycle(random, meanwhile)...)
	}
	return rounds
}

// planCycle returns rounds with every kind of fault, for a little more than an hour.
//
// A data service removes nothing for ORPHAN_AGE after its start. So the faults that restart one come
// first, and then a wait, with the faults in meanwhile. In the other rounds the collector is at work.
func planCycle(random *rand.Rand, meanwhile []fault) []round {
	// No second fault destroys shards, so no round takes more than a PUT promises to survive.
	seconds := append(briefFaults(), killAnyMaintenance, hangAnyMaintenance)

	restarts := planRounds(random, []fault{killDataService, replaceDisk}, seconds)

	wait := planRounds(random, []fault{loseDisk}, seconds)
	wait = append(wait, planRounds(random, meanwhile, seconds)...)
	for i := range wait {
		wait[i].length = orphanAge / time.Duration(len(wait))
	}

	return slices.Concat(
		restarts,
		wait,
		[]round{{first: collectSlowly, seed: random.Uint64()}},
		planRounds(random, handovers(), []fault{loseIndex}),
		planRounds(random, briefFaults(), seconds),
		[]round{{first: sweepSlowly, seed: random.Uint64()}}, // after a recovery, a full sweep would hide its mistakes
	)
}

// briefFaults returns the faults that neither restart a data service nor destroy shards.
func briefFaults() []fault {
	return []fault{hangDataService, killAPIService, hangAPIService, dropMessages, delayMessages, loseIndex}
}

// handovers returns the faults that last until the standby has taken over.
func handovers() []fault { return []fault{killMaintenance, hangMaintenance} }

// planRounds returns a round for each of the faults, in a random order. Most have one of seconds too.
func planRounds(random *rand.Rand, faults, seconds []fault) []round {
	var rounds []round
	for _, i := range random.Perm(len(faults)) {
		next := round{first: faults[i], seed: random.Uint64()}
		if random.IntN(3) > 0 {
			next.second = pick(random, seconds)
		}
		rounds = append(rounds, next)
	}
	return rounds
}
