package suite

import (
	"slices"
	"testing"
)

// capability is something that a range of chapters can do.
type capability struct {
	since int
	until int // last chapter that has it; 0: all later ones
}

func (c capability) has(chapter int) bool {
	return c.since <= chapter && (c.until == 0 || chapter <= c.until)
}

// Capabilities of the chapters. If until is set, the next chapter behaves differently.
func objects() capability     { return capability{since: 1} } // PUT, GET and HEAD of a name
func naming() capability      { return capability{since: 1} } // which object names are valid
func badRequests() capability { return capability{since: 1} } // a status and one clear line for each
// kill -9, power cut and restart lose no object
func durability() capability    { return capability{since: 1} }
func unknownLength() capability { return capability{since: 1, until: 2} } // chapter 3 returns 411
func noDelete() capability      { return capability{since: 1, until: 2} } // chapter 3 has DELETE
func namedFiles() capability    { return capability{since: 1, until: 2} } // chapter 3 names files by hash
func locating() capability      { return capability{since: 2} }           // GET /locate
func spreading() capability     { return capability{since: 2} }           // several data services and API services
func oneFileOfName() capability { return capability{since: 2, until: 2} } // chapter 3 has one file per hash
func wholeObjects() capability  { return capability{since: 2, until: 4} } // one data service holds the whole object
func oneStep() capability       { return capability{since: 2, until: 3} } // chapter 4 uploads in two phases
func fullness() capability      { return capability{since: 2} }           // a full data service is skipped
func recovery() capability      { return capability{since: 2} }           // services and broker may stop and return
func versioning() capability    { return capability{since: 3} }           // every PUT is a version, none is lost
func digests() capability       { return capability{since: 3} }           // a PUT needs its SHA-256 and its length
func verifying() capability     { return capability{since: 4} }           // a body must match its digest
// equal objects share one file; chapter 5 has six shards
func storedOnce() capability { return capability{since: 4, until: 4} }

// a corrupt file is quarantined; chapter 5 repairs it
func quarantine() capability { return capability{since: 4, until: 4} }
func twoPhases() capability  { return capability{since: 4, until: 4} } // POST, PATCH, PUT /temp on data services
func encryption() capability { return capability{since: 2} }           // TLS; services check each other's certificates
// any two of six data services may be down or corrupt
func redundancy() capability  { return capability{since: 5} }
func ownMetadata() capability { return capability{since: 3} } // X-Object-Meta-*, Content-Type and the like

func starting() capability { return capability{since: 1} }  // -help, and a clear error if a program cannot start
func twoAPIs() capability  { return capability{since: 10} } // S3 beside the native API

func resuming() capability { return capability{since: 6} } // ranges and resumable uploads

// only clients write to the index; from chapter 8 on, maintenance removes old versions
func wholeHistory() capability { return capability{since: 3, until: 7} }

// an API service spreads what its PUTs could not; from chapter 8 on, maintenance does that
func remembering() capability { return capability{since: 5, until: 7} }

func takingOver() capability { return capability{since: 8, until: 8} } // uses a store of chapter 7

func maintaining() capability { return capability{since: 8} } // orphans are removed, damage is found before a read

// repairs follow a plan: they have an order and a rate, surplus copies go, and the report says what may still fail
func planning() capability { return capability{since: 11} }

func pipelining() capability { return capability{since: 12} } // a piece arrives while earlier ones are stored

func dropsLists() capability { return capability{since: 12} } // a tombstone lists its blobs only until they are gone

func locatesOverHTTP() capability { return capability{since: 8} } // while the broker has an alarm

func compressing() capability  { return capability{since: 7} }  // text takes less space
func queueing() capability     { return capability{since: 9} }  // writers of one name wait for each other
func partitioned() capability  { return capability{since: 8} }  // a shard is in objects/ab/
func skipsPadding() capability { return capability{since: 9} }  // tiny objects have fewer than six shards
func cachesChecks() capability { return capability{since: 9} }  // PUTs check the index once a second
func budgeting() capability    { return capability{since: 9} }  // requests share a budget of memory
func rollCall() capability     { return capability{since: 9} }  // a new API service asks for heartbeats
func growing() capability      { return capability{since: 11} } // data services join a map, and shards move
func journaling() capability   { return capability{since: 12} } // the index can be rebuilt from the disks

// Test is one test of the suite.
type Test struct {
	Name     string
	chapters capability
	Run      func(t *testing.T, s *Store)
	Needs    Needs
}

// Since returns the tests of another package as those of a chapter and all later ones.
func Since(chapter int, tests []Test) []Test { return Between(chapter, 0, tests) }

// Between is Since for tests that end with the chapter last. If that is 0, they never end.
func Between(first, last int, tests []Test) []Test {
	for i := range tests {
		tests[i].chapters = capability{since: first, until: last}
	}
	return tests
}

// Needs says what a test gets, and what else may run meanwhile. Values are combined with |.
type Needs int

// Shared means that the test gets a running store, which other tests use concurrently.
const Shared Needs = 0

const (
	// Exclusive: the test gets a running store that no other test uses meanwhile, for example because it stops
	// processes or fills the disk.
	Exclusive Needs = 1 << iota
	// OwnServers: like Exclusive, and no other test uses RabbitMQ and Elasticsearch. The test stops or floods them,
	// changes their settings, or counts their connections.
	OwnServers
	// Alone: like OwnServers, and no other test runs at the same time, because the result depends on timing.
	Alone

	// OwnStore: the test gets only the servers. It starts the stores that it needs, with Store.Another.
	OwnStore
	// Simulated: in chapter 12 the test runs in simulated time, with a store and servers of its own. See simulation.go.
	Simulated
)

// has reports whether n includes any of these needs.
func (n Needs) has(needs Needs) bool { return n&needs != 0 }

// tests lists all tests of the suite. The linter reports an unlisted test as unused.
func tests() []Test {
	return slices.Concat(objectTests(), requestTests(), spreadTests(), versionTests(), contentTests(), redundancyTests(),
		resumeTests(), maintenanceTests(), operationTests(), faultTests())
}

func objectTests() []Test {
	return []Test{
		{"NothingIsLeaked", objects(), nothingIsLeaked, OwnServers},
		{"PutThenGet", objects(), putThenGet, Shared},
		{"Head", objects(), head, Shared},
		{"UnknownObject", objects(), unknownObject, Shared},
		{"Overwrite", objects(), overwrite, Shared},
		{"OverwriteWhileReading", objects(), overwriteWhileReading, Shared},
		{"ConcurrentOverwrites", objects(), concurrentOverwrites, Shared},
		{"PutOfUnknownLength", unknownLength(), putOfUnknownLength, Shared},
		{"FileOnDisk", namedFiles(), fileOnDisk, Shared},
		{"GoodNames", naming(), goodNames, Shared},
		{"BadNames", naming(), badNames, Shared},
		{"LongestName", naming(), longestName, Shared},
		{"NameTooLongForFile", namedFiles(), nameTooLongForFile, Shared},
		{"BodyOfBadChunks", unknownLength(), bodyOfBadChunks, Shared},
	}
}

func requestTests() []Test {
	return []Test{
		{"WrongMethods", badRequests(), wrongMethods, Shared},
		{"NoDeleteYet", noDelete(), noDeleteYet, Shared},
		{"WrongPaths", badRequests(), wrongPaths, Shared},
		{"BodyCutShort", badRequests(), bodyCutShort, Shared},
		{"BodyCutShortKeepsOld", badRequests(), bodyCutShortKeepsOld, Shared},
		{"PartialPut", badRequests(), partialPut, Shared},
		{"ObjectTooLarge", oneStep(), objectTooLarge, Shared},
		{"RefusedPutKeepsFile", namedFiles(), refusedPutKeepsFile, Shared},
		{"HalfClosedConnection", objects(), halfClosedConnection, Shared},
		{"ClientStalls", badRequests(), clientStalls, Shared},
		{"ClientSendsSlowly", objects(), clientSendsSlowly, Shared},
		{"ClientTakesSlowly", objects(), clientTakesSlowly, Shared},
	}
}

func spreadTests() []Test {
	return []Test{
		{"Locate", wholeObjects(), locate, Shared},
		{"LocateUnknown", locating(), locateUnknown, Shared},
		{"StopDuringSearch", oneFileOfName(), stopDuringSearch, Shared},
		{"SilenceIsNotNo", oneFileOfName(), silenceIsNotNo, Shared},
		{"SearchesAreLimited", oneFileOfName(), searchesAreLimited, Shared},
		{"FirstYesIsEnough", oneFileOfName(), firstYesIsEnough, Shared},
		{"BadMessagesAreIgnored", oneFileOfName(), badMessagesAreIgnored, Shared},
		{"ListIsLimited", oneFileOfName(), listIsLimited, Shared},
		{"ListSettles", oneFileOfName(), listSettles, Shared},
		{"OwnOutageKillsNobody", oneFileOfName(), ownOutageKillsNobody, Shared},
		{"FullServiceIsSkipped", oneFileOfName(), fullServiceIsSkipped, Shared},
		{"HolderIsLate", oneStep(), holderIsLate, Shared},
		{"PutOutlastsSilence", capability{since: 3, until: 3}, putOutlastsSilence, Shared},
		{"NewAPIServiceWaits", oneFileOfName(), newAPIServiceWaits, Shared},
		{"NoDataServiceIsAlive", oneFileOfName(), noDataServiceIsAlive, Shared},
		{"HolderStalls", oneFileOfName(), holderStalls, OwnStore},
		{"ConfirmationIsLate", oneFileOfName(), confirmationIsLate, OwnStore},
		{"AbsenceIsKnownAtOnce", locating(), absenceIsKnownAtOnce, Alone | Simulated},
		{"EitherAPIService", spreading(), eitherAPIService, Shared},
		{"AllDataServicesAreUsed", wholeObjects(), allDataServicesAreUsed, Shared},
		{"OverwriteGoesToHolder", oneFileOfName(), overwriteGoesToHolder, Shared},
		{"EqualBodyGoesToHolder", capability{since: 3, until: 3}, equalBodyGoesToHolder, Shared},
		{"TwoStoresOnOneBroker", versioning(), twoStoresOnOneBroker, OwnStore | Simulated},
		{"CopyOfDiskExits", spreading(), copyOfDiskExits, OwnStore | Simulated},
		{"ClonesStartTogether", spreading(), clonesStartTogether, OwnServers | OwnStore | Simulated},
		{"DiskMoves", spreading(), diskMoves, OwnStore | Simulated},
		{"ForeignHostIsRefused", badRequests(), foreignHostIsRefused, Shared},
		{"HostsOfAnOpenAPI", twoAPIs(), hostsOfAnOpenAPI, OwnStore},
		{"StrangersAreRefused", encryption(), strangersAreRefused, OwnStore},
		{"WrongCertificates", encryption(), wrongCertificates, OwnStore},
		{"PEMFilesFromWindows", encryption(), pemFilesFromWindows, OwnStore},
	}
}

func versionTests() []Test {
	return []Test{
		{"DigestIsNeeded", digests(), digestIsNeeded, Shared},
		{"DigestInEitherForm", digests(), digestInEitherForm, Shared},
		{"LengthIsNeeded", digests(), lengthIsNeeded, Shared},
		{"OwnMetadataIsKept", ownMetadata(), ownMetadataIsKept, Shared},
		{"OwnMetadataTooLarge", ownMetadata(), ownMetadataTooLarge, Shared},
		{"OwnMetadataFitsClients", ownMetadata(), ownMetadataFitsClients, Shared},
		{"HeadersAreKept", ownMetadata(), headersAreKept, Shared},
		{"CompressedContent", ownMetadata(), compressedContent, Shared},
		{"BadHeaders", ownMetadata(), badHeaders, Shared},
		{"Versions", versioning(), versions, Shared},
		{"OldVersions", versioning(), oldVersions, Shared},
		{"LongHistory", wholeHistory(), longHistory, Shared},
		{"BadVersions", versioning(), badVersions, Shared},
		{"BadQueries", versioning(), badQueries, Shared},
		{"DeleteObject", versioning(), deleteObject, Shared},
		{"ImpossibleSize", versioning(), impossibleSize, Shared},
		{"DocumentsThatLie", versioning(), documentsThatLie, Shared},
		{"HighestVersion", versioning(), highestVersion, Shared},
		{"ConcurrentVersions", versioning(), concurrentVersions, Shared},
		{"WriterGivesUp", versioning(), writerGivesUp, OwnStore | Simulated},
		{"WritersQueue", queueing(), writersQueue, OwnStore | Simulated},
		{"PutIfVersion", versioning(), putIfVersion, Shared},
		{"PutIfAbsent", versioning(), putIfAbsent, Shared},
		{"ConditionalWrites", versioning(), conditionalWrites, Shared},
		{"ConditionBeforeBody", versioning(), conditionBeforeBody, Shared},
		{"ConditionAfterBody", versioning(), conditionAfterBody, Shared},
		{"PutLosesRace", versioning(), putLosesRace, OwnStore | Simulated},
		{"DeleteLosesRace", versioning(), deleteLosesRace, OwnStore | Simulated},
		{"MetadataReadsFail", wholeHistory(), metadataReadsFail, OwnStore},
		{"MetadataWritesFail", wholeHistory(), metadataWritesFail, OwnStore},
		{"NamesAreNoPatterns", versioning(), namesAreNoPatterns, Shared},
		{"NameMustBeKeyword", wholeHistory(), nameMustBeKeyword, Shared},
		{"IndicesAreDurable", versioning(), indicesAreDurable, OwnStore | Simulated},
		{"LostIndex", versioning(), lostIndex, OwnStore | Simulated},
		{"RestartWithoutMetadata", versioning(), restartWithoutMetadata, OwnStore | Simulated},
		{"ProxyAnswersInstead", versioning(), proxyAnswersInstead, OwnStore | Simulated},
		{"IndexOnNoNode", versioning(), indexOnNoNode, OwnStore | Simulated},
		{"ElasticsearchRestart", versioning(), elasticsearchRestart, OwnServers | Simulated},
		{"ElasticsearchSilent", versioning(), elasticsearchSilent, OwnStore | Simulated},
		{"NodeIsCutOff", journaling(), nodeIsCutOff, OwnStore | Simulated},
		{"LinearizableVersions", versioning(), linearizableVersions, Shared},
		{"HalfAList", versioning(), halfAList, OwnStore | Simulated},
		{"RefusedSearch", versioning(), refusedSearch, OwnStore | Simulated},
		{"SlowLists", versioning(), slowLists, OwnStore},
		{"ManyVersions", versioning(), manyVersions, OwnServers | OwnStore},
	}
}

func contentTests() []Test {
	return []Test{
		{"WrongBody", verifying(), wrongBody, Shared},
		{"FilesOfOtherChapters", spreading(), filesOfOtherChapters, Shared},
		{"ShardOfAnotherSize", redundancy(), shardOfAnotherSize, OwnStore | Simulated},
		{"WrongBodyOfStoredContent", verifying(), wrongBodyOfStoredContent, Shared},
		{"StoredContentMustBeSentAgain", verifying(), storedContentMustBeSentAgain, Shared},
		{"EqualContentIsStoredOnce", storedOnce(), equalContentIsStoredOnce, Shared},
		{"StoredContentIsFound", storedOnce(), storedContentIsFound, Shared},
		{"EqualContentMeets", storedOnce(), equalContentMeets, Shared},
		{"EqualContentAtOnce", verifying(), equalContentAtOnce, Shared},
		{"UnreadableFiles", verifying(), unreadableFiles, Shared},
		{"PutRepairsCorruptFile", storedOnce(), putRepairsCorruptFile, Shared},
		{"CorruptFile", quarantine(), corruptFile, Shared},
		{"UploadInTwoPhases", twoPhases(), uploadInTwoPhases, Shared},
		{"CommitChecksOldFile", twoPhases(), commitChecksOldFile, Shared},
		{"UploadsFail", twoPhases(), uploadsFail, OwnStore},
		{"DownloadsFail", quarantine(), downloadsFail, OwnStore},
	}
}

func redundancyTests() []Test {
	return []Test{
		{"SixShards", redundancy(), sixShards, Shared},
		{"EqualContentMeetsAsShards", redundancy(), equalContentMeetsAsShards, Shared},
		{"SlowShard", redundancy(), slowShard, Exclusive | Simulated},
		{"SizesAroundStripes", redundancy(), sizesAroundStripes, Shared},
		{"PutRepairs", redundancy(), putRepairs, Shared},
		{"PutRepairsCorruptShards", redundancy(), putRepairsCorruptShards, Shared},
		{"EmptyDisksAreFilled", remembering(), emptyDisksAreFilled, Shared},
		{"ShardUploadsFail", remembering(), shardUploadsFail, OwnStore},
		{"ShardDownloadsFail", remembering(), shardDownloadsFail, OwnStore},
		{"DataServicesHang", remembering(), dataServicesHang, OwnStore},
		{"SpreadAgain", redundancy(), spreadAgain, OwnStore | Simulated},
		{"SpreadUnread", remembering(), spreadUnread, OwnStore},
	}
}

func resumeTests() []Test {
	return []Test{
		{"TextTakesAQuarter", compressing(), textTakesAQuarter, Shared},
		{"CompressionIsInvisible", compressing(), compressionIsInvisible, Shared},
		{"LastStripeOfAByte", compressing(), lastStripeOfAByte, Shared},
		{"Ranges", resuming(), ranges, Shared},
		{"RangeOfNothing", resuming(), rangeOfNothing, Shared},
		{"Conditions", resuming(), conditions, Shared},
		{"RangesAroundStripes", resuming(), rangesAroundStripes, Shared},
		{"RangesOfPieces", resuming(), rangesOfPieces, Shared},
		{"UploadInPieces", resuming(), uploadInPieces, Shared},
		{"ShortPiecesAreMerged", resuming(), shortPiecesAreMerged, Shared},
		{"PiecesAreRecorded", resuming(), piecesAreRecorded, Shared},
		{"MergesAreRecorded", resuming(), mergesAreRecorded, Shared},
		{"UploadInTinyPieces", resuming(), uploadInTinyPieces, Shared},
		{"UploadBreaksOff", resuming(), uploadBreaksOff, Shared},
		{"SpooledUploadBreaksOff", resuming(), spooledUploadBreaksOff, Shared},
		{"UploadOfNothing", resuming(), uploadOfNothing, Shared},
		{"UploadInOneRequest", resuming(), uploadInOneRequest, Shared},
		{"UploadWithMetadata", resuming(), uploadWithMetadata, Shared},
		{"BadUploadRequests", resuming(), badUploadRequests, Shared},
		{"UploadOptions", resuming(), uploadOptions, Shared},
		{"UploadWithoutAnswer", resuming(), uploadWithoutAnswer, Shared},
		{"UploadLosesItsNumber", resuming(), uploadLosesItsNumber, OwnStore | Simulated},
		{"UploadWithMore", resuming(), uploadWithMore, Shared},
		{"UploadOfWrongContent", resuming(), uploadOfWrongContent, Shared},
		{"UploadTerminated", resuming(), uploadTerminated, Shared},
		{"UploadOfStoredContent", resuming(), uploadOfStoredContent, Shared},
		{"TwoPatchesAtOnce", resuming(), twoPatchesAtOnce, Shared},
		{"OldConnectionLoses", resuming(), oldConnectionLoses, Shared},
		{"UploadWithoutDigest", resuming(), uploadWithoutDigest, Shared},
		{"UploadOfSeveralPieces", resuming(), uploadOfSeveralPieces, Shared},
		{"TinyPatches", resuming(), tinyPatches, Shared},
		{"MethodOverride", resuming(), methodOverride, Shared},
		{"MethodOverrideAtCreation", resuming(), methodOverrideAtCreation, Shared},
		{"TusErrors", resuming(), tusErrors, Shared},
		{"UploadTooLarge", resuming(), uploadTooLarge, Shared},
		{"UploadOfTheFuture", resuming(), uploadOfTheFuture, Shared},
		{"UploadOfThePast", resuming(), uploadOfThePast, Shared},
		{"DisksFillUpDuringUpload", resuming(), disksFillUpDuringUpload, OwnStore},
		{"PiecesFailAtEachStep", pipelining(), piecesFailAtEachStep, OwnStore | Simulated},
		{"UploadsStayInBudget", pipelining(), uploadsStayInBudget, OwnStore},
		{"SlowUploads", resuming(), slowUploads, OwnStore | Simulated},
		{"SpoolIsFull", resuming(), spoolIsFull, OwnStore},
		{"StopInMidPatch", resuming(), stopInMidPatch, Alone | OwnStore | Simulated},
		{"LongestList", resuming(), longestList, OwnStore},
		{"StoreOfChapter5", capability{since: 6, until: 6}, storeOfChapter5, OwnStore},
		{"OtherOrigins", resuming(), otherOrigins, OwnStore | Simulated},
		{"UploadsExpire", resuming(), uploadsExpire, OwnStore | Simulated},
		{"UploadTokenStaysSecret", resuming(), uploadTokenStaysSecret, OwnStore | Simulated},
		{"IndexForUploads", resuming(), indexForUploads, OwnStore | Simulated},
		{"UploadAfterRestore", resuming(), uploadAfterRestore, OwnStore | Simulated},
		{"UploadsOverRestarts", resuming(), uploadsOverRestarts, Exclusive}, // needs what a real kill leaves on disk
	}
}

func maintenanceTests() []Test {
	return []Test{
		{"MaintenanceByDefault", maintaining(), maintenanceByDefault, Exclusive},
		{"MaintenanceOnce", maintaining(), maintenanceOnce, OwnStore | Simulated},
		{"IndicesAreExplicit", maintaining(), indicesAreExplicit, OwnServers | OwnStore | Simulated},
		{"FullDisksAreFreed", maintaining(), fullDisksAreFreed, OwnStore},
		{"ClockWasAhead", maintaining(), clockWasAhead, OwnStore | Simulated},
		{"WrongClock", maintaining(), wrongClock, OwnStore | Simulated},
		{"UploadsAreFreed", maintaining(), uploadsAreFreed, OwnStore | Simulated},
		{"BadMaintenanceSettings", maintaining(), badMaintenanceSettings, Exclusive},
		{"KeepVersions", maintaining(), keepVersions, OwnStore | Simulated},
		{"KeepMoreVersions", maintaining(), keepMoreVersions, OwnStore | Simulated},
		{"VersionsWhileTheyGo", maintaining(), versionsWhileTheyGo, OwnStore | Simulated},
		{"TombstonesRemember", maintaining(), tombstonesRemember, OwnStore | Simulated},
		{"DeleteVersion", maintaining(), deleteVersion, Shared},
		{"DeleteVersionIf", maintaining(), deleteVersionIf, Shared},
		{"WritesAfterTombstone", maintaining(), writesAfterTombstone, Shared},
		{"DeleteLostVersion", maintaining(), deleteLostVersion, OwnStore | Simulated},
		{"DownloadOfRemovedVersion", maintaining(), downloadOfRemovedVersion, OwnStore | Simulated},
		{"UploadOfRemovedVersion", maintaining(), uploadOfRemovedVersion, OwnStore | Simulated},
		{"StoreOfChapter7", takingOver(), storeOfChapter7, OwnStore},
		{"UnreadPartitionServes", capability{since: 12}, unreadPartitionServes, OwnStore},
		{"IdleStoreIsSilent", capability{since: 12}, idleStoreIsSilent, OwnStore | Simulated},
		{"StoreOfChapter11", capability{since: 12, until: 12}, storeOfChapter11, OwnStore},
		{"EqualUploadsGoTogether", maintaining(), equalUploadsGoTogether, OwnStore | Simulated},
		{"HalfIsDeleted", maintaining(), halfIsDeleted, OwnStore | Simulated},
		{"UnexpectedOrphansStay", maintaining(), unexpectedOrphansStay, OwnStore | Simulated},
		{"OrphansAgeBetweenRuns", maintaining(), orphansAgeBetweenRuns, OwnStore | Simulated},
		{"OrphansGo", maintaining(), orphansGo, OwnStore},
		{"ReferencedBlobsStay", maintaining(), referencedBlobsStay, OwnStore | Simulated},
		{"WritesNeedLeases", maintaining(), writesNeedLeases, OwnStore | Simulated},
		{"ScanRepairs", maintaining(), scanRepairs, OwnStore | Simulated},
		{"ScanRepairsEachDamage", maintaining(), scanRepairsEachDamage, OwnStore | Simulated},
		{"ScanReportsLost", maintaining(), scanReportsLost, OwnStore | Simulated},
		{"ScanRate", maintaining(), scanRate, OwnStore | Simulated},
		{"SurplusGoes", planning(), surplusGoes, OwnStore | Simulated},
		{"AllDisksAreEmpty", maintaining(), allDisksAreEmpty, OwnStore | Simulated},
		{"LostContentIsLeftAlone", planning(), lostContentIsLeftAlone, OwnStore | Simulated},
		{"RepairAvoidsRefusal", planning(), repairAvoidsRefusal, OwnStore | Simulated},
		{"StoredWhileTwoWereDown", maintaining(), storedWhileTwoWereDown, OwnStore | Simulated},
		{"RepairMeetsCorruptShard", maintaining(), repairMeetsCorruptShard, OwnStore | Simulated},
		{"SurplusCopyHasWrongSize", skipsPadding(), surplusCopyHasWrongSize, OwnStore | Simulated},
		{"DeadAge", planning(), deadAge, OwnStore | Simulated},
		{"FewestFirst", planning(), fewestFirst, OwnStore | Simulated},
		{"RedundantDuringPuts", maintaining(), redundantDuringPuts, OwnStore | Simulated},
		{"DamageIsRemembered", maintaining(), damageIsRemembered, OwnStore},
		{"CorruptOnReadOnlyDisk", planning(), corruptOnReadOnlyDisk, OwnStore},
		{"RefusalIsReported", maintaining(), refusalIsReported, OwnStore | Simulated},
		{"CorruptionEndsPromises", maintaining(), corruptionEndsPromises, OwnStore | Simulated},
		{"CorruptionIsALoss", maintaining(), corruptionIsALoss, OwnStore | Simulated},
		{"RepairFindsIntactCopy", maintaining(), repairFindsIntactCopy, OwnStore | Simulated},
		{"LossNeedsNoScan", maintaining(), lossNeedsNoScan, OwnStore | Simulated},
		{"CorruptCopiesAreNoLoss", planning(), corruptCopiesAreNoLoss, OwnStore | Simulated},
		{"LostObjectIsGivenUp", maintaining(), lostObjectIsGivenUp, OwnStore | Simulated},
		{"RollbackRemovesNothing", maintaining(), rollbackRemovesNothing, OwnStore | Simulated},
	}
}

func operationTests() []Test {
	return []Test{
		{"MetricsOfPutAndGet", objects(), metricsOfPutAndGet, Exclusive},
		{"MetricsOfShards", verifying(), metricsOfShards, OwnStore | Simulated},
		{"MetricsOfCorruption", verifying(), metricsOfCorruption, Exclusive},
		{"MetricsOfMissingAnswers", locating(), metricsOfMissingAnswers, Exclusive | Simulated},
		{"MetricsOfDisks", objects(), metricsOfDisks, Shared},
		{"DamageIsLogged", redundancy(), damageIsLogged, Shared},
		{"RequestIDInLogs", objects(), requestIDInLogs, Shared},
		{"RequestIDInMessages", locating(), requestIDInMessages, Shared},
		{"BadRequestID", badRequests(), badRequestID, Shared},
	}
}

func faultTests() []Test {
	return []Test{
		{"Restart", durability(), restart, Exclusive},
		{"StopFinishesRequests", durability(), stopFinishesRequests, Exclusive}, // needs a real SIGTERM
		{"ManyClients", objects(), manyClients, OwnStore},
		{"SlowCrowd", budgeting(), slowCrowd, Alone | OwnStore},
		{"Burst", budgeting(), burst, Alone | OwnStore},
		{"BurstOfLargePuts", budgeting(), burstOfLargePuts, Alone | OwnStore},
		{"FloodOfHeaders", twoAPIs(), floodOfHeaders, Alone | OwnStore},
		{"FloodOverTLS", twoAPIs(), floodOverTLS, Alone | OwnStore},
		{"FloodOfFiles", maintaining(), floodOfFiles, Alone | OwnStore},
		{"FsyncBeforeAnswer", durability(), fsyncBeforeAnswer, OwnStore},
		{"FsyncOfRepair", redundancy(), fsyncOfRepair, OwnStore},
		{"FsyncBeforeOffset", resuming(), fsyncBeforeOffset, OwnStore},
		{"FailedCommit", durability(), failedCommit, Shared},
		{"FailingFsync", durability(), failingFsync, OwnStore},
		{"FailingFsyncOfDirectory", verifying(), failingFsyncOfDirectory, OwnStore},
		{"NoFsyncOfDirectories", durability(), noFsyncOfDirectories, OwnStore},
		{"KillInMidPut", durability(), killInMidPut, OwnStore},
		{"ConnectionIsCut", oneStep(), connectionIsCut, OwnStore},
		{"ConfirmationIsLost", oneFileOfName(), confirmationIsLost, OwnStore},
		{"Arguments", starting(), arguments, Shared},
		{"PortTaken", starting(), portTaken, Shared},
		{"RunMainFile", spreading(), runMainFile, Shared},
		{"OnceGivesUp", maintaining(), onceGivesUp, Shared},
		{"UselessSettings", starting(), uselessSettings, Exclusive},
		{"OneAddressForTwoAPIs", twoAPIs(), oneAddressForTwoAPIs, Shared},
		{"StoreRootInUse", durability(), storeRootInUse, Exclusive},
		{"FullDisks", fullness(), fullDisks, OwnStore},
		{"SharedFolderHasTrueSize", fullness(), sharedFolderHasTrueSize, OwnStore},
		{"NoFreeInodes", fullness(), noFreeInodes, OwnStore},
		{"HungDisks", recovery(), hungDisks, Alone | OwnStore},
		{"StoreRootMustExist", durability(), storeRootMustExist, Exclusive},
		{"ReadOnlyDisk", durability(), readOnlyDisk, Exclusive},
		{"ObjectsNotWritable", fullness(), objectsNotWritable, OwnStore},
		{"FileComesBack", wholeObjects(), fileComesBack, Shared},
		{"StoreRootGone", spreading(), storeRootGone, Exclusive | Simulated},
		{"DataServiceKilled", wholeObjects(), dataServiceKilled, Exclusive},
		{"PutRightAfterKill", oneStep(), putRightAfterKill, Exclusive},
		{"DataServiceFrozen", wholeObjects(), dataServiceFrozen, Exclusive},
		{"DataServiceSlow", wholeObjects(), dataServiceSlow, Alone},
		{"AllDataServicesDown", recovery(), allDataServicesDown, Exclusive | Simulated},
		{"APIServiceKilledInMidPut", recovery(), apiServiceKilledInMidPut, Exclusive},
		{"APIServiceStartsQuickly", rollCall(), apiServiceStartsQuickly, Alone | Simulated},
		{"RollCallIsMissed", rollCall(), rollCallIsMissed, Exclusive | Simulated},
		{"LocateAfterMissedRollCall", rollCall(), locateAfterMissedRollCall, Exclusive | Simulated},
		{"BrokerRestart", recovery(), brokerRestart, OwnServers},
		{"BrokerAlarm", recovery(), brokerAlarm, OwnServers | Simulated},
		{"BrokerConnectionsDropped", recovery(), brokerConnectionsDropped, OwnServers | Simulated},
		{"OutOfDescriptors", verifying(), outOfDescriptors, Exclusive},
	}
}
