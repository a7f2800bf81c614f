package suite

import "slices"

// promise is a sentence that is true of a chapter, with the tests of the suite that check it.
type promise struct {
	sentence string
	tests    []string
}

// promises returns what each chapter promises. A chapter runs these tests without flags, so all
// must pass on a very busy machine. The comments name unit tests of the same promise.
func promises() map[int][]promise {
	return map[int][]promise{
		1: {
			{"A GET returns the bytes of the last PUT.", []string{
				"PutThenGet", "Head", "UnknownObject", "Overwrite", "PutOfUnknownLength", "HalfClosedConnection",
			}},
			{"Each valid name is an object of its own, and no name leads out of the store.", []string{
				"FileOnDisk", "GoodNames", "BadNames", "LongestName", "NameTooLongForFile",
			}},
			{"A reader sees the old object or the new one, never a part.", []string{
				"OverwriteWhileReading", "ConcurrentOverwrites", "BodyCutShort", "BodyCutShortKeepsOld",
				"KillInMidPut",
			}},
			{"An acknowledged object survives a restart and a power cut.", []string{
				"Restart", "StopFinishesRequests", "FsyncBeforeAnswer",
			}},
			{"A bad request gets a clear error, and changes nothing.", []string{
				"BodyOfBadChunks", "WrongMethods", "NoDeleteYet", "WrongPaths", "PartialPut", "RefusedPutKeepsFile",
			}},
			{"Logs and metrics show what a service does, or why it cannot start.", []string{
				"MetricsOfDisks", "RequestIDInLogs", "BadRequestID", "Arguments", "PortTaken",
			}},
		},
		2: {
			{"Any API service finds an object by asking the data services.", []string{
				"Locate", "LocateUnknown", "EitherAPIService", "FileComesBack",
			}},
			{"An API service passes a body on to a data service, which stores it as a file.", []string{
				"FileOnDisk", "PutOfUnknownLength",
			}},
			{"An overwrite goes to the data service that has the object, if that one replies.", []string{
				"OverwriteGoesToHolder",
			}},
			{"Services find each other through the broker, even after it restarts.", []string{
				"AllDataServicesAreUsed", "BrokerRestart",
			}},
			{"A dead data service is noticed, and affects only its own objects.", []string{
				"DataServiceKilled",
				// Also TestSilentHolder.
			}},
			{"A bad request gets a clear error, and changes nothing.", []string{
				"NameTooLongForFile", "BodyOfBadChunks", "NoDeleteYet", "RefusedPutKeepsFile",
			}},
			{"A service refuses wrong certificates, and files that it does not understand.", []string{
				"WrongCertificates", "FilesOfOtherChapters",
			}},
			{"A request keeps its ID from service to service.", []string{
				"RequestIDInMessages",
			}},
		},
		3: {
			{"Each PUT and DELETE adds a version, and old ones stay.", []string{
				"Versions", "OldVersions", "DeleteObject", "NamesAreNoPatterns",
			}},
			{"Of two writers, only one gets a version number.", []string{
				"ConcurrentVersions",
			}},
			{"A conditional write succeeds only if its condition still holds.", []string{
				"PutIfVersion", "PutIfAbsent", "ConditionBeforeBody", "ConditionAfterBody",
				"PutLosesRace", "DeleteLosesRace",
			}},
			{"A PUT stores the bytes first, and the version last.", []string{
				"BodyCutShort", "ElasticsearchRestart",
			}},
			{"Content is stored under the SHA-256 that the client sends.", []string{
				"EqualBodyGoesToHolder", "DigestIsNeeded", "DigestInEitherForm",
			}},
			{"A version keeps the headers of its PUT.", []string{
				"OwnMetadataIsKept", "OwnMetadataFitsClients", "HeadersAreKept", "CompressedContent",
			}},
			{"A bad request or a bad document gets a clear error.", []string{
				"LengthIsNeeded", "OwnMetadataTooLarge", "BadHeaders", "BadVersions", "BadQueries",
				"ImpossibleSize", "DocumentsThatLie", "HighestVersion",
			}},
		},
		4: {
			{"Nothing is stored before it is verified.", []string{
				"WrongBody", "UploadInTwoPhases", "APIServiceKilledInMidPut",
			}},
			{"Equal content is stored once.", []string{
				"EqualContentIsStoredOnce", "EqualContentMeets", "EqualContentAtOnce",
			}},
			{"A hash alone does not get a client the bytes.", []string{
				"WrongBodyOfStoredContent", "StoredContentMustBeSentAgain",
			}},
			{"A corrupt file is never downloaded in full, and a PUT replaces it.", []string{
				"CorruptFile", "UnreadableFiles", "PutRepairsCorruptFile",
			}},
			{"Blobs spread over all data services, and are found by their hash.", []string{
				"Locate", "AllDataServicesAreUsed", "FileComesBack",
			}},
		},
		5: {
			{"Six shards on six data services take one and a half times the space.", []string{
				"SixShards", "SizesAroundStripes", "EqualContentMeetsAsShards",
			}},
			{"Any two data services may be down, but not three.", []string{
				"TwoDataServicesDown", "ThreeDataServicesDown",
			}},
			{"A PUT may lose one shard on the way, which is repaired later.", []string{
				"DataServicesKilledInMidPut",
			}},
			{"A GET survives damaged shards, and repairs them.", []string{
				"TwoShardsMissing", "DamagedShards", "SpreadAgain", "DamageIsLogged", "HangingShards", "MismatchedShard",
			}},
			{"A PUT of the same content repairs its shards.", []string{
				"PutRepairs", "PutRepairsCorruptShards", "MismatchedShardIsFoundByPut", "ParityIsCheckedByPut",
			}},
			{"With too much damage, a GET fails instead of returning wrong bytes.", []string{
				"ThreeShardsMissing", "ThreeShardsCorrupt", "MismatchedShardIsNotMultiplied",
			}},
		},
		6: {
			{"A client can read the rest of an object.", []string{
				"Ranges", "RangeOfNothing", "Conditions",
			}},
			{"An upload continues where it broke off, through any API service.", []string{
				"UploadInPieces", "UploadBreaksOff", "APIServiceKilledInMidPatch",
			}},
			{"Of two writers to one upload, only one wins.", []string{
				"TwoPatchesAtOnce", "OldConnectionLoses",
			}},
			{"Once reported, an offset is durable and never decreases.", []string{
				"FsyncBeforeOffset", "OffsetNeedsShards",
			}},
			{"Each piece has a record, and short pieces are merged.", []string{
				"PiecesAreRecorded", "ShortPiecesAreMerged",
			}},
			{"A complete upload becomes exactly one version, unless its hash is wrong.", []string{
				"UploadOfNothing", "UploadInOneRequest", "UploadWithMetadata", "UploadWithoutAnswer",
				"UploadOfWrongContent", "UploadOfStoredContent", "UploadWithoutDigest",
			}},
			{"Uploads follow the tus protocol, and a bad request gets a clear error.", []string{
				"UploadOptions", "UploadTerminated", "MethodOverride", "BadUploadRequests", "UploadWithMore",
				"UploadTooLarge", "UploadOfTheFuture",
			}},
		},
		7: {
			{"Text shrinks, photos hardly grow, and clients see no difference.", []string{
				"TextTakesAQuarter", "CompressionIsInvisible", "LastStripeOfAByte", "FramesOfTheClient",
				// Also TestSampleDecides.
			}},
			{"Ranges still work.", []string{
				"Ranges",
				// Also TestRangeReadsOnlyItsStripes.
			}},
			{"A stored object keeps its encoding.", []string{
				"OtherEncoding",
			}},
			{"A stripe that decompresses to something else never reaches the client.", []string{
				"Bomb", "RangeOfMismatchedBlock",
			}},
		},
		8: {
			{"A blob is removed once no version refers to it, and not before.", []string{
				"OrphansGo",
			}},
			{"A blob with a lease is not removed.", []string{
				"LeasedContentStays", "WritesNeedLeases",
				// Also TestUseAfterDecision, TestLeaseEnds and TestClocksComeFirst.
			}},
			{"A removed version leaves a tombstone, which explains its orphans.", []string{
				"TombstonesRemember", "DeleteVersion", "DeleteVersionIf", "WritesAfterTombstone",
				// Also TestTooManyUnexpected and TestDoubtRemovesNothing.
			}},
			{"Damage is found and repaired before a reader runs into it.", []string{
				"ThreeDisksReplaced", "ScanRepairs",
			}},
			{"Damage that is not repaired keeps the report from saying redundant.", []string{
				"DamageIsRemembered",
			}},
			{"A store of chapter 7 keeps working.", []string{
				"StoreOfChapter7",
			}},
		},
		9: {
			{"An API service guesses where shards are, and falls back if the guess is wrong.", []string{
				"SmallObjectTakesOneRequestAShard", "SmallObjectsElsewhere", "SmallObjectForged",
				"SmallObjectOfOtherEncoding",
			}},
			{"A tiny object survives the loss of any two data services.", []string{
				"TinyObjectsTwoDown",
			}},
			{"A data service lets the kernel copy large files.", []string{
				"FilesGoThroughTheKernel",
			}},
		},
		10: {
			{"Only signed requests work, also behind a proxy and on the native API.", []string{
				"S3Objects", "S3WrongSignature", "NativeAPINeedsAccount", "S3BehindProxy", "S3ContainerHosts",
				// Also TestChangedByte and TestTime.
			}},
			{"A body is verified before it becomes an object.", []string{
				"S3PutSteps", "S3AnnouncedHash", "S3PartChecksums",
				"S3ChecksumOfXML",
			}},
			{"A listing shows every write, and skips a folder in one step.", []string{
				"S3Listing", "S3ManyFolders", "S3OddListings",
				// Also TestSharedCall.
			}},
			{"Parts may come in any order, and appear only as a complete object.", []string{
				"S3Multipart", "S3EmptyMultipart", "S3PartsAreUnreachable",
			}},
			{"A PUT returns an ETag, and a conditional request succeeds only if its condition holds.", []string{
				"S3Put", "S3ConditionalWrites", "S3ConditionalDeletes", "S3DateConditions", "S3ConditionOfUpload",
			}},
			{"Versions and headers work as in S3.", []string{
				"S3Versions", "S3NativeDeleteOfNull", "S3MarkerIsDeleted", "S3Headers",
				"S3HeadersInQuery", "S3TextIsUTF8", "S3MetadataIsEncoded", "S3EmptyPutContinues",
			}},
			{"A bucket keeps its settings, and nothing in it outlives it.", []string{
				"S3CreateBucketAgain", "S3Unconfigured", "S3SettingsChangeInMidPut",
				"S3UploadEndsWithBucket", "S3BucketDeletedInMidPut", "S3BucketReplacedInMidBody",
			}},
			{"The store refuses what it does not support.", []string{
				"S3UnknownInputs", "S3NoObjectLock", "S3ObjectACLs", "S3BucketLikeAddress",
				"OneAddressForTwoAPIs", "S3LeftOutRequests", "S3NoTags",
			}},
		},
		11: {
			{"A request asks only the homes of its shards, however large the store is.", []string{
				"SmallObjectTakesOneRequestAShard",
			}},
			{"When a data service joins, shards move only to it.", []string{
				"OnlyWhatMustMoves",
				// Also TestSimulation.
			}},
			{"A retired data service becomes empty, and no shard is lost on the way.", []string{
				"CorruptShardsMove",
				// Also TestLeaving and TestDeadAge.
			}},
			{"An old map is harmless.", []string{
				"PutsWhileTheMapIsOld",
			}},
		},
		12: {
			{"The index can be rebuilt from the disks alone, even from four of six.", []string{
				"MetadataAndTwoDisksLost",
				// Also TestSimulation.
			}},
			{"The journal wins over a snapshot, and later writes are kept.", []string{
				"JournalBeatsSnapshot",
			}},
			{"A client can do only what its account or the bucket's policy allows.", []string{
				"AccountCommands", "AccountsChangeAtOnce", "S3BucketPatterns", "S3AccountRemovedInMidBody",
				"S3BackupKey", "S3TwoSecrets", "S3PublicFiles", "S3OtherPolicies", "S3NextOwner",
			}},
			{"A form uploads only what its signer has allowed.", []string{
				"S3Form", "S3FormSizes", "S3FormMisused", "S3FormMalformed",
			}},
			{"An object keeps its tags, and a bucket its lifecycle rules.", []string{
				"S3CurrentTags", "S3Rules",
			}},
			{"Every program can print its version.", []string{
				"ProgramsPrintVersion",
			}},
		},
	}
}

// promiseOf returns the newest promise up to a chapter that a test checks, and the chapter that has
// made it. That is 0 if there is no such promise.
func promiseOf(test string, chapter int) (sentence string, madeIn int) {
	all := promises()
	for n := chapter; n > 0; n-- {
		for _, p := range all[n] {
			if slices.Contains(p.tests, test) {
				return p.sentence, n
			}
		}
	}
	return "", 0
}
