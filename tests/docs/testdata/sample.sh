# Functions that fill a store with one of everything, and describe what it has. They need the variables of the AWS CLI,
# and print nothing unless a request fails.
# shellcheck shell=bash

# request_as KEY:SECRET PATH [FLAG...] prints the response.
request_as() {
	command curl -sS --fail-with-body ${AWS_CA_BUNDLE:+--cacert "$AWS_CA_BUNDLE"} --aws-sigv4 aws:amz:us-east-1:s3 \
		-H x-amz-content-sha256:UNSIGNED-PAYLOAD -u "$1" "$AWS_ENDPOINT_URL/$2" "${@:3}"
}

request() { request_as "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" "$@"; }

# put PATH BODY [FLAG...] takes a file as @NAME.
put() { request "$1" -X PUT -H Content-Type:text/x-sample --data-binary "$2" "${@:3}"; }

# fields NAME prints the text of all such XML elements.
fields() { grep -Po "(?<=<$1>)[^<]*"; }

# fill ADMIN... takes the operator's command.
fill() {
	head -c 9000000 /dev/urandom >large
	head -c 100000 /dev/urandom >medium

	echo secret-of-bob | "$@" account set --secret-stdin bob vault:read site
	fill_vault
	fill_site
	"$@" quota set site 20MiB >/dev/null
}

fill_vault() {
	local rule='<Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>3</Days></DefaultRetention></Rule>'
	local until
	until=$(date -u -d '30 days' +%FT%TZ)

	put vault '' -H x-amz-bucket-object-lock-enabled:true
	put 'vault?object-lock=' \
		"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>$rule</ObjectLockConfiguration>"

	put vault/locked @large -H x-amz-object-lock-mode:COMPLIANCE -H "x-amz-object-lock-retain-until-date:$until"
	put vault/held @medium -H x-amz-object-lock-legal-hold:ON -H x-amz-meta-owner:bob
	put vault/twice first -H x-amz-tagging:state=old
	put vault/twice second
	put 'vault/twice?tagging=' '<Tagging><TagSet><Tag><Key>state</Key><Value>new</Value></Tag></TagSet></Tagging>'
	put vault/deleted hidden
	request vault/deleted -X DELETE
}

fill_site() {
	local statement='{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::site/public/*"}'
	local expiry='<Filter><Prefix>logs/</Prefix></Filter><Expiration><Days>30</Days></Expiration>'

	put site ''
	put 'site?policy=' "{\"Version\":\"2012-10-17\",\"Statement\":[$statement]}"
	put 'site?tagging=' '<Tagging><TagSet><Tag><Key>team</Key><Value>web</Value></Tag></TagSet></Tagging>'
	put 'site?lifecycle=' \
		"<LifecycleConfiguration><Rule><ID>logs</ID><Status>Enabled</Status>$expiry</Rule></LifecycleConfiguration>"

	put site/public/page hello
	put site/private secret

	upload=$(request 'site/unfinished?uploads=' -X POST | fields UploadId)
	put "site/unfinished?partNumber=1&uploadId=$upload" @medium
}

# describe prints all that a client can learn about the store of fill.
describe() {
	local path version id key

	for path in '' vault?{versions,versioning,object-lock}= site?{versions,policy,tagging,lifecycle,uploads}= \
		"site/unfinished?uploadId=$upload"; do
		request "$path"
		echo
	done

	request 'vault?versions=' | grep -Po '<Version .*?</Version>' | while read -r version; do
		key=$(fields Key <<<"$version")
		id=$(fields VersionId <<<"$version")
		describe_version "vault/$key" "$id"
	done

	describe_rights
}

describe_version() {
	request "$1?versionId=$2" -I | grep -viE '^(HTTP/|date:|x-request-id:|x-amz-request-id:)' | tr A-Z a-z | sort
	request "$1?versionId=$2" | sha256sum
	request "$1?tagging=&versionId=$2"
	echo
}

describe_rights() {
	local status=(-o /dev/null -w '%{http_code}\n')

	request_as bob:secret-of-bob vault/twice "${status[@]}"
	request_as bob:secret-of-bob vault/new -X PUT -d text "${status[@]}" 2>/dev/null
	for path in site/public/page site/private; do
		command curl -sS ${AWS_CA_BUNDLE:+--cacert "$AWS_CA_BUNDLE"} "${status[@]}" "$AWS_ENDPOINT_URL/$path"
	done
}

# finish_upload completes the multipart upload of fill, and compares the object.
finish_upload() {
	local etag
	etag=$(request "site/unfinished?uploadId=$upload" | fields ETag)

	request "site/unfinished?uploadId=$upload" -o /dev/null -H Content-Type:text/xml \
		-d "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>$etag</ETag></Part></CompleteMultipartUpload>"
	request site/unfinished | cmp - medium
}
