package suite

import (
	"slices"

	"gostore/tools/locale"
)

// promise is a sentence that is true of a chapter, with the tests of the suite that check it.
type promise struct {
	en, zh string // the sentence in English and in Chinese
	tests  []string
}

// sentence returns the promise in the reader's language.
func (p promise) sentence() string { return locale.Text{En: p.en, Zh: p.zh}.In(locale.Language()) }

// promises returns what each chapter promises. A chapter runs these tests without flags, so all
// must pass on a very busy machine. The comments name unit tests of the same promise.
func promises() map[int][]promise {
	return map[int][]promise{
		1: {
			{
				en: "A GET returns the bytes of the last PUT.",
				zh: "GET 返回最后一次 PUT 写入的内容。",
				tests: []string{
					"PutThenGet", "Head", "UnknownObject", "Overwrite", "PutOfUnknownLength", "HalfClosedConnection",
				},
			},
			{
				en:    "Each valid name is an object of its own, and no name leads out of the store.",
				zh:    "每个合法的名字各对应一个对象，任何名字都访问不到存储目录以外。",
				tests: []string{"FileOnDisk", "GoodNames", "BadNames", "LongestName", "NameTooLongForFile"},
			},
			{
				en: "A reader sees the old object or the new one, never a part.",
				zh: "读到的不是旧对象就是新对象，不会是半个。",
				tests: []string{
					"OverwriteWhileReading", "ConcurrentOverwrites", "BodyCutShort", "BodyCutShortKeepsOld",
					"KillInMidPut",
				},
			},
			{
				en:    "An acknowledged object survives a restart and a power cut.",
				zh:    "已确认的对象，重启或断电都不会丢。",
				tests: []string{"Restart", "StopFinishesRequests", "FsyncBeforeAnswer", "FailedCommit"},
			},
			{
				en: "A bad request gets a clear error, and changes nothing.",
				zh: "错误的请求会得到明确的报错，而且不改动任何数据。",
				tests: []string{
					"BodyOfBadChunks", "WrongMethods", "NoDeleteYet", "WrongPaths", "PartialPut", "RefusedPutKeepsFile",
				},
			},
			{
				en:    "Logs and metrics show what a service does, or why it cannot start.",
				zh:    "从日志和指标能看出服务在做什么，或者为什么启动不了。",
				tests: []string{"MetricsOfDisks", "RequestIDInLogs", "BadRequestID", "Arguments", "PortTaken"},
			},
		},
		2: {
			{
				en: "Any API service finds an object by asking the data services.",
				zh: "任何一个接口服务都能通过询问数据服务找到对象。",
				tests: []string{
					"Locate", "LocateUnknown", "EitherAPIService", "FileComesBack", "Head", "FirstYesIsEnough",
					"HolderIsLate", "SearchesAreLimited", "StopDuringSearch",
				},
			},
			{
				en: "A GET returns 404 only if every live data service has said no.",
				zh: "只有每个存活的数据服务都说没有，GET 才返回 404。",
				tests: []string{
					"UnknownObject", "SilenceIsNotNo", "NewAPIServiceWaits", "ListSettles", "NoDataServiceIsAlive",
				},
			},
			{
				en: "An API service passes a body on to a data service, which stores it as a file.",
				zh: "接口服务把请求体转发给数据服务，由它存成文件。",
				tests: []string{
					"FileOnDisk", "PutOfUnknownLength", "FailedCommit", "ConfirmationIsLate", "APIServiceKilledInMidPut",
				},
			},
			{
				en:    "An overwrite goes to the data service that has the object, if that one replies.",
				zh:    "只要持有对象的数据服务有响应，覆盖写就发给它。",
				tests: []string{"OverwriteGoesToHolder"},
			},
			{
				en: "Services find each other through the broker, even after it restarts.",
				zh: "服务通过消息代理互相发现，消息代理重启后也一样。",
				tests: []string{
					"AllDataServicesAreUsed", "BrokerRestart", "OwnOutageKillsNobody", "BadMessagesAreIgnored", "ListIsLimited",
				},
			},
			{
				en:    "PUTs avoid a dead or full data service, and objects on the others stay readable.",
				zh:    "PUT 会避开宕机或写满的数据服务，其他数据服务上的对象照常可读。",
				tests: []string{"DataServiceKilled", "PutRightAfterKill", "StoreRootGone", "FullServiceIsSkipped"},
			},
			{
				en:    "If a data service fails during a request, a PUT tries another, or the client sees an error.",
				zh:    "数据服务在请求途中出故障时，要么 PUT 换一个数据服务，要么客户端收到错误。",
				tests: []string{"ConnectionIsCut", "HolderStalls", "ConfirmationIsLost", "KillInMidPut"},
			},
			{
				en: "A bad request gets a clear error, and changes nothing.",
				zh: "错误的请求会得到明确的报错，而且不改动任何数据。",
				tests: []string{
					"NameTooLongForFile", "BodyOfBadChunks", "NoDeleteYet", "RefusedPutKeepsFile", "ObjectTooLarge",
				},
			},
			{
				en:    "A service refuses wrong certificates, and files that it does not understand.",
				zh:    "服务拒绝错误的证书，也拒绝它不认识的文件。",
				tests: []string{"WrongCertificates", "FilesOfOtherChapters"},
			},
			{
				en:    "A request keeps its ID from service to service.",
				zh:    "请求经过各个服务时，ID 保持不变。",
				tests: []string{"RequestIDInMessages", "RequestIDInLogs"},
			},
		},
		3: {
			{
				en: "Each PUT and DELETE adds a version, and old ones stay.",
				zh: "每次 PUT 和 DELETE 都添加一个版本，旧版本仍然保留。",
				tests: []string{
					"Versions", "OldVersions", "DeleteObject", "NamesAreNoPatterns", "LongHistory", "IndicesAreDurable",
				},
			},
			{
				en:    "A GET returns the newest version, or an error if it cannot.",
				zh:    "GET 返回最新的版本，做不到时就报错。",
				tests: []string{"MetadataReadsFail", "FileComesBack", "HolderIsLate", "LinearizableVersions"},
			},
			{
				en:    "Of two writers, only one gets a version number.",
				zh:    "两个写入方争同一个版本号，只有一个能拿到。",
				tests: []string{"ConcurrentVersions", "MetadataWritesFail", "WriterGivesUp"},
			},
			{
				en: "A conditional write succeeds only if its condition still holds.",
				zh: "条件写入只在条件仍然成立时才成功。",
				tests: []string{
					"PutIfVersion", "PutIfAbsent", "ConditionBeforeBody", "ConditionAfterBody",
					"PutLosesRace", "DeleteLosesRace", "ConditionalWrites",
				},
			},
			{
				en: "A PUT stores the bytes first, and the version last.",
				zh: "PUT 先存内容，最后才添加版本。",
				tests: []string{
					"BodyCutShort", "BodyCutShortKeepsOld", "FailedCommit", "KillInMidPut", "ConnectionIsCut",
					"ElasticsearchRestart", "MetadataWritesFail", "PutOutlastsSilence",
				},
			},
			{
				en:    "If Elasticsearch fails or loses its index, the client gets an error, not a wrong answer.",
				zh:    "Elasticsearch 出故障或丢了索引时，请求会报错，不会返回不对的结果。",
				tests: []string{"ElasticsearchRestart", "ElasticsearchSilent", "LostIndex", "HalfAList"},
			},
			{
				en:    "Content is stored under the SHA-256 that the client sends.",
				zh:    "内容按客户端提供的 SHA-256 存放。",
				tests: []string{"EqualBodyGoesToHolder", "DigestIsNeeded", "DigestInEitherForm"},
			},
			{
				en: "A version keeps the headers of its PUT.",
				zh: "版本会保留 PUT 时的请求头。",
				tests: []string{
					"OwnMetadataIsKept", "OwnMetadataFitsClients", "HeadersAreKept", "CompressedContent",
				},
			},
			{
				en: "A bad request or a bad document gets a clear error.",
				zh: "请求或文档有错时，会得到明确的报错。",
				tests: []string{
					"LengthIsNeeded", "OwnMetadataTooLarge", "BadHeaders", "BadVersions", "BadQueries",
					"ImpossibleSize", "DocumentsThatLie", "HighestVersion", "NameMustBeKeyword", "ObjectTooLarge",
				},
			},
		},
		4: {
			{
				en: "Nothing is stored before it is verified, or acknowledged before it is stored.",
				zh: "内容先校验再存储，存好了才确认。",
				tests: []string{
					"WrongBody", "UploadInTwoPhases", "UploadsFail", "FailedCommit", "FailingFsyncOfDirectory",
					"APIServiceKilledInMidPut",
				},
			},
			{
				en:    "If a data service is down or full, a new blob goes to the next one.",
				zh:    "数据服务宕机或写满时，新内容交给下一个。",
				tests: []string{"UploadsFail", "DataServiceKilled"},
			},
			{
				en:    "Equal content is stored once.",
				zh:    "相同的内容只存一份。",
				tests: []string{"EqualContentIsStoredOnce", "StoredContentIsFound", "EqualContentMeets", "EqualContentAtOnce"},
			},
			{
				en:    "A hash alone does not get a client the bytes.",
				zh:    "客户端只知道散列值，是拿不到内容的。",
				tests: []string{"WrongBodyOfStoredContent", "StoredContentMustBeSentAgain"},
			},
			{
				en:    "A corrupt file is never downloaded in full, and a PUT replaces it.",
				zh:    "损坏的文件不会被完整下载，再 PUT 一次就能替换它。",
				tests: []string{"CorruptFile", "UnreadableFiles", "PutRepairsCorruptFile", "CommitChecksOldFile"},
			},
			{
				en:    "An intact file stays, even if a request for it fails.",
				zh:    "完好的文件不会被隔离，即使读它的请求失败了。",
				tests: []string{"CommitChecksOldFile", "DownloadsFail", "OutOfDescriptors"},
			},
			{
				en:    "Blobs spread over all data services, and are found by their hash.",
				zh:    "内容分散在所有数据服务上，凭散列值就能找到。",
				tests: []string{"Locate", "AllDataServicesAreUsed", "FileComesBack"},
			},
		},
		5: {
			{
				en:    "Six shards on six data services take one and a half times the space.",
				zh:    "六个分片放在六个数据服务上，共占一倍半的空间。",
				tests: []string{"SixShards", "SizesAroundStripes", "EqualContentMeetsAsShards"},
			},
			{
				en:    "Any two data services may be down, but not three.",
				zh:    "任意两个数据服务宕机都没关系，三个就不行了。",
				tests: []string{"TwoDataServicesDown", "ThreeDataServicesDown", "DataServicesHang"},
			},
			{
				en:    "A PUT may lose one shard, which is repaired later, but not two.",
				zh:    "PUT 途中可以丢一个分片，之后会补上，丢两个就不行了。",
				tests: []string{"OneKilledInMidPut", "FailedCommit", "ShardUploadsFail"},
			},
			{
				en: "A GET survives two missing or corrupt blocks in each stripe, and starts a repair.",
				zh: "每个条带缺失或损坏两个块，GET 照样成功，还会发起修复。",
				tests: []string{
					"TwoShardsMissing", "DamagedShards", "CorruptionInDifferentStripes", "UnreadableShards",
					"ShardsEndInMidGet", "ShardDownloadsFail", "EmptyDisksAreFilled", "SpreadAgain", "DamageIsLogged",
				},
			},
			{
				en:    "A shard with valid checksums but wrong bytes is found and replaced.",
				zh:    "校验和正确、内容却不对的分片，也会被发现并替换。",
				tests: []string{"MismatchedShard", "TwoMismatchedShards"},
			},
			{
				en: "A PUT of the same content repairs its shards.",
				zh: "再次 PUT 相同的内容，会修复它的分片。",
				tests: []string{
					"PutRepairs", "PutRepairsCorruptShards", "MismatchedShardIsFoundByPut", "ParityIsCheckedByPut",
				},
			},
			{
				en:    "A data service refuses a wrong shard, and keeps an intact one.",
				zh:    "数据服务拒收错误的分片，保留完好的分片。",
				tests: []string{"FilesOfOtherChapters", "OutOfDescriptors"},
			},
			{
				en: "With too much damage, a GET fails instead of returning wrong bytes.",
				zh: "损坏太多时，GET 宁可失败，也不返回错误的内容。",
				tests: []string{
					"ThreeShardsMissing", "ThreeShardsCorrupt", "ShardsEndInMidGet", "MismatchedShardIsNotMultiplied",
				},
			},
		},
		6: {
			{
				en:    "A client can read the rest of an object.",
				zh:    "客户端可以只读对象剩下的部分。",
				tests: []string{"Ranges", "RangesAroundStripes", "RangesOfPieces", "RangeOfNothing", "Conditions"},
			},
			{
				en: "An upload continues where it broke off, through any API service.",
				zh: "上传可以从断点继续，换一个接口服务也行。",
				tests: []string{
					"UploadInPieces", "UploadBreaksOff", "SpooledUploadBreaksOff", "APIServiceKilledInMidPatch",
				},
			},
			{
				en:    "Of two writers to one upload, only one wins.",
				zh:    "两个写入方同时写一个上传，只有一个成功。",
				tests: []string{"TwoPatchesAtOnce", "OldConnectionLoses"},
			},
			{
				en: "Once reported, an offset is durable and never decreases.",
				zh: "偏移量一旦返回，就已经落盘，而且不会变小。",
				tests: []string{
					"FsyncBeforeOffset", "OffsetNeedsShards", "OffsetNeedsItsRecord", "UnacknowledgedUpload",
				},
			},
			{
				en:    "Each piece has a record, and short pieces are merged.",
				zh:    "每一段都有一条记录，太短的段会合并。",
				tests: []string{"PiecesAreRecorded", "MergesAreRecorded", "ShortPiecesAreMerged"},
			},
			{
				en: "A complete upload becomes exactly one version, unless its hash is wrong.",
				zh: "只要散列值正确，完成的上传就恰好生成一个版本。",
				tests: []string{
					"UploadOfNothing", "UploadInOneRequest", "UploadWithMetadata", "UploadWithoutAnswer",
					"UploadOfWrongContent", "UploadOfStoredContent", "UploadWithoutDigest", "UploadLosesItsNumber",
				},
			},
			{
				en: "Uploads follow the tus protocol, and a bad request gets a clear error.",
				zh: "上传遵循 tus 协议，错误的请求会得到明确的报错。",
				tests: []string{
					"UploadOptions", "UploadTerminated", "MethodOverride", "BadUploadRequests", "UploadWithMore",
					"UploadTooLarge", "UploadOfTheFuture", "UploadOfThePast",
				},
			},
		},
		7: {
			{
				en: "Text shrinks, photos hardly grow, and clients see no difference.",
				zh: "文本变小，照片几乎不变大，客户端察觉不到区别。",
				tests: []string{
					"TextTakesAQuarter", "CompressionIsInvisible", "LastStripeOfAByte", "FramesOfTheClient",
					// Also TestSampleDecides.
				},
			},
			{
				en: "Ranges still work.",
				zh: "范围读取照常可用。",
				tests: []string{
					"Ranges", "RangesAroundStripes", "RangesOfPieces",
					// Also TestRangeReadsOnlyItsStripes.
				},
			},
			{
				en:    "A stored object keeps its encoding.",
				zh:    "已存储的对象保持原来的编码。",
				tests: []string{"OtherEncoding"},
			},
			{
				en:    "A stripe that decompresses to something else never reaches the client.",
				zh:    "解压结果不对的条带不会发给客户端。",
				tests: []string{"Bomb", "WrongFrames", "RangeOfMismatchedBlock"},
			},
		},
		8: {
			{
				en:    "A blob is removed once no version refers to it, and not before.",
				zh:    "没有版本引用的内容会被删除，还有引用的不会。",
				tests: []string{"OrphansGo", "ReferencedBlobsStay", "NewVersionOfOrphan"},
			},
			{
				en: "A write leases its blob, and a blob with a lease is not removed.",
				zh: "写入时先申请租约，有租约的内容不会被删除。",
				tests: []string{
					"LeasedContentStays", "WritesNeedLeases", "LeaseDuringSecondSearch",
					// Also TestUseAfterDecision, TestLeaseEnds and TestClocksComeFirst.
				},
			},
			{
				en: "A removed version leaves a tombstone, which explains its orphans.",
				zh: "删除的版本会留下墓碑，说明它的孤儿从何而来。",
				tests: []string{
					"TombstonesRemember", "UnexpectedOrphansStay", "DeleteVersion", "DeleteVersionIf",
					"WritesAfterTombstone",
					// Also TestTooManyUnexpected and TestDoubtRemovesNothing.
				},
			},
			{
				en:    "Damage is found and repaired before a reader runs into it.",
				zh:    "不等客户端读到，损坏就会被发现并修复。",
				tests: []string{"ThreeDisksReplaced", "ScanRepairs", "ScanRepairsEachDamage"},
			},
			{
				en:    "Damage that is not repaired keeps the report from saying redundant.",
				zh:    "只要还有损坏没修好，报告就不会显示 redundant。",
				tests: []string{"DamageIsRemembered", "RefusalIsReported", "LossNeedsNoScan"},
			},
			{
				en:    "A store of chapter 7 keeps working.",
				zh:    "第 7 章存下的数据可以继续使用。",
				tests: []string{"StoreOfChapter7"},
			},
		},
		9: {
			{
				en: "An API service guesses where shards are, and falls back if the guess is wrong.",
				zh: "接口服务先猜分片的位置，猜错了就退回常规路径。",
				tests: []string{
					"SmallObjectTakesOneRequestAShard", "SmallObjectsElsewhere", "SmallObjectForged",
					"SmallObjectOfOtherEncoding",
				},
			},
			{
				en:    "A tiny object survives the loss of any two data services.",
				zh:    "任意两个数据服务宕机，极小对象也不会丢。",
				tests: []string{"TinyObjectsTwoDown"},
			},
			{
				en:    "A data service lets the kernel copy large files.",
				zh:    "数据服务把大文件的复制交给内核。",
				tests: []string{"FilesGoThroughTheKernel"},
			},
		},
		10: {
			{
				en: "Only signed requests work, also behind a proxy and on the native API.",
				zh: "只接受带签名的请求，经过代理或使用原生接口时也一样。",
				tests: []string{
					"S3Objects", "S3WrongSignature", "NativeAPINeedsAccount", "S3BehindProxy", "S3ContainerHosts",
					// Also TestChangedByte and TestTime.
				},
			},
			{
				en: "A body is verified before it becomes an object.",
				zh: "请求体通过校验后才会成为对象。",
				tests: []string{
					"S3PutSteps", "S3AnnouncedHash", "S3PartChecksums",
					"S3ChecksumOfXML",
				},
			},
			{
				en: "A listing shows every write, and skips a folder in one step.",
				zh: "列表能看到每一次写入，并且一步就跳过整个文件夹。",
				tests: []string{
					"S3Listing", "S3ManyFolders", "S3OddListings",
					// Also TestSharedCall.
				},
			},
			{
				en:    "Parts may come in any order, and appear only as a complete object.",
				zh:    "分段可以按任意顺序上传，合成完整的对象后才可见。",
				tests: []string{"S3Multipart", "S3EmptyMultipart", "S3PartsAreUnreachable"},
			},
			{
				en: "A PUT returns an ETag, and a conditional request succeeds only if its condition holds.",
				zh: "PUT 返回 ETag，条件请求只在条件成立时才成功。",
				tests: []string{
					"S3Put", "S3ConditionalWrites", "S3ConditionalDeletes", "S3DateConditions", "S3ConditionOfUpload",
				},
			},
			{
				en: "Versions and headers work as in S3.",
				zh: "版本和请求头的行为与 S3 一致。",
				tests: []string{
					"S3Versions", "S3NativeDeleteOfNull", "S3MarkerIsDeleted", "S3Headers",
					"S3HeadersInQuery", "S3TextIsUTF8", "S3MetadataIsEncoded", "S3EmptyPutContinues",
				},
			},
			{
				en: "A bucket keeps its settings, and nothing in it outlives it.",
				zh: "桶会保留自己的设置，删除后不留下任何东西。",
				tests: []string{
					"S3CreateBucketAgain", "S3Unconfigured", "S3SettingsChangeInMidPut",
					"S3UploadEndsWithBucket", "S3BucketDeletedInMidPut", "S3BucketReplacedInMidBody",
				},
			},
			{
				en: "The store refuses what it does not support.",
				zh: "不支持的请求一律拒绝。",
				tests: []string{
					"S3UnknownInputs", "S3NoObjectLock", "S3ObjectACLs", "S3BucketLikeAddress",
					"OneAddressForTwoAPIs", "S3LeftOutRequests", "S3NoTags",
				},
			},
		},
		11: {
			{
				en:    "A request asks only the homes of its shards, however large the store is.",
				zh:    "不管系统多大，请求都只访问分片的归属位置。",
				tests: []string{"SmallObjectTakesOneRequestAShard"},
			},
			{
				en: "When a data service joins, shards move only to it.",
				zh: "新的数据服务加入时，分片只往它那里迁移。",
				tests: []string{
					"OnlyWhatMustMoves",
					// Also TestSimulation.
				},
			},
			{
				en: "A retired data service becomes empty, and no shard is lost on the way.",
				zh: "退役的数据服务会被清空，途中不丢任何分片。",
				tests: []string{
					"CorruptShardsMove",
					// Also TestLeaving and TestDeadAge.
				},
			},
			{
				en:    "An old map is harmless.",
				zh:    "成员表过时了也不会出错。",
				tests: []string{"PutsWhileTheMapIsOld"},
			},
		},
		12: {
			{
				en: "The index can be rebuilt from the disks alone, even from four of six.",
				zh: "只靠磁盘就能重建索引，六块盘只剩四块也行。",
				tests: []string{
					"MetadataAndTwoDisksLost",
					// Also TestSimulation.
				},
			},
			{
				en:    "The journal wins over a snapshot, and later writes are kept.",
				zh:    "元数据日志与快照不一致时以日志为准，之后的写入也会保留。",
				tests: []string{"JournalBeatsSnapshot"},
			},
			{
				en: "A client can do only what its account or the bucket's policy allows.",
				zh: "客户端只能做账户或桶策略允许的事。",
				tests: []string{
					"AccountCommands", "AccountsChangeAtOnce", "S3BucketPatterns", "S3AccountRemovedInMidBody",
					"S3BackupKey", "S3TwoSecrets", "S3PublicFiles", "S3OtherPolicies", "S3NextOwner",
				},
			},
			{
				en:    "A form uploads only what its signer has allowed.",
				zh:    "表单只能上传签名者允许的内容。",
				tests: []string{"S3Form", "S3FormSizes", "S3FormMisused", "S3FormMalformed"},
			},
			{
				en:    "An object keeps its tags, and a bucket its lifecycle rules.",
				zh:    "对象会保留标签，桶会保留生命周期规则。",
				tests: []string{"S3CurrentTags", "S3Rules"},
			},
			{
				en: "No key can remove a version that is locked with COMPLIANCE.",
				zh: "用 COMPLIANCE 锁定的版本，任何密钥都删不掉。",
				tests: []string{
					"S3LockedVersionStays",
					// Also TestCheckRemoval and TestHoldInMidRemoval.
				},
			},
			{
				en:    "Every program can print its version.",
				zh:    "每个程序都能打印自己的版本号。",
				tests: []string{"ProgramsPrintVersion"},
			},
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
				return p.sentence(), n
			}
		}
	}
	return "", 0
}
